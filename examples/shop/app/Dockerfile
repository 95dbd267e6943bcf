FROM localhost/shop-base:1
COPY start-shop /bin/
COPY order /www/cgi-bin/
HEALTHCHECK CMD ["wget", "-qO-", "http://127.0.0.1:8000/"]
CMD ["start-shop"]
