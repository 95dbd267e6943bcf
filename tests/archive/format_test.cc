#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "src/features/backup/archive/envelope.h"
#include "src/features/backup/archive/location.h"
#include "src/features/backup/archive/s3_credentials.h"
#include "src/features/backup/archive/s3_listing.h"
#include "src/storage/wal/crc32c.h"
#include "src/storage/wal/fixed_codec.h"

namespace stele::archive {
namespace {

// As someone would who changes an object on purpose.
std::string WithNewChecksum(const std::string& name, std::string object) {
  object.resize(object.size() - 4);
  storage::wal::AppendFixed(&object, storage::wal::Crc32c(name + object));
  return object;
}

TEST(EnvelopeTest, EveryChangedOrMissingByteIsFound) {
  const std::string content(100, 'x');
  for (const bool compresses : {false, true}) {
    for (const auto& key :
         {std::optional<ArchiveKey>(), std::optional(ArchiveKey::FromText("k"))}) {
      const std::string sealed = *Seal("name", {content}, compresses, key);
      EXPECT_EQ(*Unseal("name", sealed, key), content);
      EXPECT_TRUE(absl::IsDataLoss(Unseal("other", sealed, key).status()));
      for (std::size_t i = 0; i < sealed.size(); ++i) {
        std::string changed = sealed;
        changed[i] ^= 4;
        EXPECT_TRUE(absl::IsDataLoss(Unseal("name", changed, key).status())) << i;
        EXPECT_TRUE(absl::IsDataLoss(Unseal("name", sealed.substr(0, i), key).status())) << i;
        if (!key || i >= sealed.size() - 4) continue;
        EXPECT_FALSE(Unseal("name", WithNewChecksum("name", changed), key).ok()) << i;
      }
    }
  }
}

TEST(EnvelopeTest, ANewerFormatAndAnUnencryptedObjectAreRefused) {
  std::string sealed = *Seal("name", {"content"}, false, std::nullopt);
  EXPECT_TRUE(absl::IsPermissionDenied(Unseal("name", sealed, ArchiveKey::FromText("k")).status()));
  sealed.replace(0, 16, "stele archive 3\n");
  EXPECT_TRUE(absl::IsUnimplemented(Unseal("name", WithNewChecksum("name", sealed), {}).status()));
}

TEST(LocationTest, AUrlHasOneSpelling) {
  const auto normal = [](const std::string& url, const std::string& endpoint = "") {
    stelepb::BackupConfig config;
    config.set_url(url);
    config.set_s3_endpoint(endpoint);
    return Normalize(&config).ok() ? config.url() + " " + config.s3_endpoint() : "refused";
  };
  EXPECT_EQ(normal(" S3://b//a/ ", "S3.example:9000/"), "s3://b/a https://s3.example:9000");
  EXPECT_EQ(normal("/mnt//backup/./"), "file:///mnt/backup ");
  for (const char* url :
       {"", "s3://", "s3://k:s@b", "s3://b/../c", "file://a", "file:///", "a\nb"}) {
    EXPECT_EQ(normal(url), "refused") << url;
  }
  EXPECT_EQ(normal("s3://b", "https://user:password@host"), "refused");
  EXPECT_EQ(normal("s3://b", "ftp://host"), "refused");
}

TEST(S3CredentialsTest, TheUsualFilesAreRead) {
  for (const char* text :
       {"[default]\naws_access_key_id = A\naws_secret_access_key = s/+=\n[b]\naws_access_key_id=B",
        "# keys\nexport AWS_ACCESS_KEY_ID='A'\nexport AWS_SECRET_ACCESS_KEY=\"s/+=\" # new\n",
        "[profile only]\n aws_access_key_id: A\n aws_secret_access_key: s/+="}) {
    const absl::StatusOr<S3Credentials> keys = ParseS3Credentials(text, "");
    ASSERT_TRUE(keys.ok()) << text;
    EXPECT_EQ(keys->access_key + " " + keys->secret_key, "A s/+=");
  }
  EXPECT_FALSE(ParseS3Credentials("[a]\naws_access_key_id=A\naws_secret_access_key=s", "b").ok());
  EXPECT_FALSE(ParseS3Credentials("aws_access_key_id=A B\naws_secret_access_key=s", "").ok());
}

TEST(S3ListingTest, ACutDocumentIsNoShorterList) {
  const std::string xml =
      "<ListBucketResult><Contents><Key>a&amp;b</Key></Contents><IsTruncated>true</IsTruncated>"
      "<NextContinuationToken>t</NextContinuationToken></ListBucketResult>";
  EXPECT_THAT(ParseS3Listing(xml)->keys, ::testing::ElementsAre("a&b"));
  EXPECT_EQ(ParseS3Listing(xml)->next_token, "t");
  for (std::size_t i = 0; i < xml.size(); ++i) EXPECT_FALSE(ParseS3Listing(xml.substr(0, i)).ok());
  EXPECT_FALSE(ParseS3Listing("<html>a proxy's page</html>").ok());
}

}  // namespace
}  // namespace stele::archive
