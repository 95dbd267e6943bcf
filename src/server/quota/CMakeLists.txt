# Rate limits, watch limits, and turns among users.
stele_library(stele_quota SOURCES quota_gate.cc request_cost.cc user_turns.cc LIBS stele_rpc stele_store)
