// Files of backups: what is written is read, and every changed or missing byte is found.
#include "client/kvctl/backup/backup_file.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <sys/stat.h>

#include <doctest/doctest.h>
#include <xxhash.h>
#include <zstd.h>

#include "client/kvctl/backup/directory.h"
#include "client/kvctl/backup/new_backup.h"
#include "client/kvctl/backup/pruning.h"
#include "crdt/object_record.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

class Folder {
 public:
  Folder() {
    std::string name = std::filesystem::temp_directory_path() / "starling-backup-XXXXXX";
    REQUIRE(mkdtemp(name.data()) != nullptr);
    path_ = name;
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;
  ~Folder() { std::filesystem::remove_all(path_); }
  [[nodiscard]] std::string file(const std::string& name) const { return path_ / name; }
  [[nodiscard]] std::string path() const { return path_; }

 private:
  std::filesystem::path path_;
};

std::string contents(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  return {std::istreambuf_iterator<char>(file), {}};
}
void write(const std::string& path, std::string_view bytes) {
  std::ofstream(path, std::ios::binary | std::ios::trunc) << bytes;
}

// A block with one string, as a node makes it.
std::string block_of(const std::string& key, const std::string& value, BlockHead& head) {
  std::string records;
  append_string_record(records, 0, key, value);
  const XXH128_hash_t hash = XXH3_128bits(records.data(), records.size());
  head = {};
  put_be(head.hash, std::uint64_t{hash.high64});
  put_be(head.hash, std::uint64_t{hash.low64});
  head.place = hash_key(0, key);
  head.bytes = records.size();
  head.keys = 1;
  std::string block = head.hash;
  put_be(block, head.place);
  put_varint(block, head.bytes);
  put_varint(block, head.keys);
  std::string packed(ZSTD_compressBound(records.size()), '\0');
  packed.resize(ZSTD_compress(packed.data(), packed.size(), records.data(), records.size(), 1));
  return block + packed;
}

Index write_backup(const std::string& path, const std::string& id, std::int64_t time_ms = 5) {
  const bool existed = std::filesystem::exists(path);
  auto writer = BackupWriter::create(path);
  REQUIRE(writer);
  Index index{.id = id,
              .cluster = "c",
              .node = "a",
              .time_ms = time_ms,
              .cut = "v",
              .needs = {},
              .blocks = {}};
  for (const char* key : {"one", "two"}) {
    BlockHead head;
    const std::string block = block_of(key, "value of " + std::string(key), head);
    const auto place = (*writer)->add_block(block);
    REQUIRE(place);
    index.blocks.push_back({head, 0, place->offset, place->size});
  }
  CHECK(std::filesystem::exists(path) == existed);  // a new name comes once the file is whole
  REQUIRE((*writer)->finish(index));
  return index;
}

std::vector<StateFile> sound_files() { return {{"1.sst", 5}, {"empty", 0}, {"CURRENT", 1}}; }

// The blocks have 3, 2 and 1 bytes.
Index write_files(const std::string& path, std::vector<StateFile> files) {
  auto writer = BackupWriter::create(path, Content::files);
  REQUIRE(writer);
  NewBackup backup(**writer, nullptr);
  backup.index().files = std::move(files);
  backup.index().context = "context";
  for (const std::string_view piece : {"abc", "de", "f"}) {
    const BlockHead head = head_of_piece(piece);
    backup.index().blocks.push_back(backup.store(head, encode_block({head, piece})).value());
  }
  REQUIRE((*writer)->finish(backup.index()));
  return backup.index();
}

std::vector<std::string> paths_in(const Folder& folder) {
  std::vector<std::string> paths;
  for (const ListedBackup& backup : backups_in(folder.path())) {
    paths.push_back(backup.path);
  }
  return paths;
}

bool is_sound(const std::string& path) {
  const auto backup = Backup::open(path);
  if (!backup) {
    CHECK_FALSE(backup.error().what.empty());
    return false;
  }
  for (const IndexEntry& entry : backup->index().blocks) {
    if (!backup->read(entry)) {
      return false;
    }
  }
  return true;
}

TEST_CASE("a backup file has what was written, and only its owner can read it") {
  const Folder folder;
  const std::string path = folder.file("x.backup");
  const Index index = write_backup(path, "1");
  struct stat info{};
  REQUIRE(::stat(path.c_str(), &info) == 0);
  CHECK((info.st_mode & 0777) == 0600);
  const auto backup = Backup::open(path);
  REQUIRE(backup);
  CHECK(backup->index() == index);
  auto records = backup->read(index.blocks[1]);
  REQUIRE(records);
  std::string_view rest = *records;
  const auto record = decode_record(*next_record(rest));
  REQUIRE(record);
  CHECK(record->key == "two");
  CHECK(record->items.at(0) == "value of two");
}

TEST_CASE("a backup of files has their pieces and names") {
  const Folder folder;
  const std::string path = folder.file("x.backup");
  const Index index = write_files(path, sound_files());
  const auto backup = Backup::open(path);
  REQUIRE(backup);
  CHECK(backup->index() == index);
  CHECK(backup->read(index.blocks[1]).value_or("") == "de");
}

TEST_CASE("the blocks must fill the files exactly, and a name must stay in its folder") {
  const Folder folder;
  const std::string path = folder.file("x.backup");
  for (const std::vector<StateFile>& files :
       std::vector<std::vector<StateFile>>{{},
                                           {{"a", 4}, {"b", 2}},
                                           {{"a", 5}},
                                           {{"a", 5}, {"b", 2}},
                                           {{"a", 5}, {"b", UINT64_MAX}},
                                           {{"../a", 5}, {"b", 1}},
                                           {{"/a", 5}, {"b", 1}},
                                           {{"", 5}, {"b", 1}}}) {
    (void)write_files(path, files);
    CHECK_FALSE(Backup::open(path));
  }
}

TEST_CASE("every changed byte and every missing end is found") {
  const Folder folder;
  const std::string path = folder.file("x.backup");
  SUBCASE("records") { (void)write_backup(path, "1"); }
  SUBCASE("files") { (void)write_files(path, sound_files()); }
  const std::string whole = contents(path);
  CHECK(is_sound(path));
  for (std::size_t i = 0; i < whole.size(); ++i) {
    CAPTURE(i);
    std::string changed = whole;
    changed[i] = static_cast<char>(changed[i] ^ 4);
    write(path, changed);
    CHECK_FALSE(is_sound(path));
    write(path, std::string_view(whole).substr(0, i));
    CHECK_FALSE(is_sound(path));
  }
  write(path, whole + "x");
  CHECK_FALSE(is_sound(path));
}

TEST_CASE("a backup that is not finished leaves no file") {
  const Folder folder;
  {
    const auto writer = BackupWriter::create(folder.file("x.backup"));
    REQUIRE(writer);
    REQUIRE((*writer)->add_block("block"));
  }
  CHECK(std::filesystem::is_empty(folder.path()));
}

TEST_CASE("a backup replaces an earlier one, an empty file, and nothing else") {
  const Folder folder;
  const std::string path = folder.file("x.backup");
  write(path, "");
  (void)write_backup(path, "1");
  std::filesystem::create_symlink("x.backup", folder.file("link"));
  (void)write_backup(folder.file("link"), "2");
  CHECK(std::filesystem::is_symlink(folder.file("link")));
  CHECK(BackupFile::open(path)->index().id == "2");
  write(folder.file("people.csv"), "id,name\n");
  REQUIRE(::mkfifo(folder.file("pipe").c_str(), 0600) == 0);
  std::filesystem::create_symlink("loop", folder.file("loop"));
  for (const char* name : {"people.csv", "pipe", "loop"}) {
    CAPTURE(name);
    const auto refused = BackupWriter::create(folder.file(name));
    REQUIRE_FALSE(refused);
    CHECK_FALSE(refused.error().advice.empty());
  }
  CHECK(contents(folder.file("people.csv")) == "id,name\n");
}

TEST_CASE("a second writer of one name is refused, and leaves the first one its file") {
  const Folder folder;
  const std::string path = folder.file("x.backup");
  write(partial_name(path), "of a backup that was killed");
  const auto first = BackupWriter::create(path);
  REQUIRE(first);
  const auto second = BackupWriter::create(path);
  REQUIRE_FALSE(second);
  CHECK(second.error().what.contains("another kvctl"));
  CHECK(DirectoryLock::take(folder.path()));
  REQUIRE((*first)->finish({}));
  CHECK(is_sound(path));
}

TEST_CASE("only a whole first line names a later version") {
  const Folder folder;
  const auto problem_of = [&](const std::string& bytes) {
    write(folder.file("x.backup"), bytes);
    return BackupFile::open(folder.file("x.backup")).error().what;
  };
  CHECK(problem_of("starling backup 3\n").contains("later version"));
  CHECK(problem_of("starling backup 1").contains("corrupt"));
  CHECK(problem_of("starling backup 1x").contains("corrupt"));
}

TEST_CASE("a damaged backup is the newest one if it was made last") {
  const Folder folder;
  const std::int64_t second = 1'790'000'000'000;
  (void)write_backup(new_name(folder.path(), second), "sound", second + 500);
  for (const std::string& damaged : {new_name(folder.path(), second), folder.file("own.backup")}) {
    write(damaged, "starling backup 1\n");
    std::filesystem::last_write_time(
        damaged, std::chrono::file_clock::from_sys(
                     std::chrono::sys_time(std::chrono::milliseconds(second + 900))));
    CHECK(newest_backup(folder.path()).value() == damaged);
  }
}

TEST_CASE("files that cannot be read are in the order of the times in their names") {
  const Folder folder;
  const std::vector<std::string> oldest_first{"2020-01-31T12-00-00Z.backup",
                                              "2020-01-31T12-00-00Z_001.backup", "0.backup"};
  std::vector<std::string> paths;
  for (const std::string& name : oldest_first) {
    paths.push_back(folder.file(name));
    write(paths.back(), "x");
  }
  CHECK(paths_in(folder) == paths);
}

TEST_CASE("the time in the index orders backups, and pruning spares the fresh one at any time") {
  const Folder folder;
  const std::string future = folder.file("2001-01-01T00-00-00Z.backup");
  const std::string fresh = folder.file("2002-01-01T00-00-00Z.backup");
  const std::string old = folder.file("2003-01-01T00-00-00Z.backup");
  const std::string own = folder.file("2003-01-01T00-00-00Z-before-upgrade.backup");
  (void)write_backup(future, "future", 4000);
  (void)write_backup(fresh, "fresh", 3000);
  (void)write_backup(old, "old", 2000);
  (void)write_backup(own, "own", 1000);
  CHECK(paths_in(folder) == std::vector{own, old, fresh, future});
  CHECK(delete_old(fresh, 1).value().deleted == 2u);
  CHECK(paths_in(folder) == std::vector{own, fresh});
}

TEST_CASE("pruning deletes no file that is no backup") {
  const Folder folder;
  const std::string notes = folder.file("2020.backup");
  write(notes, "milk");
  (void)write_backup(new_name(folder.path(), 1'790'000'000'000), "1");
  const std::string fresh = new_name(folder.path(), 1'790'000'001'000);
  (void)write_backup(fresh, "2");
  CHECK(delete_old(fresh, 1).value().deleted == 1u);
  CHECK(contents(notes) == "milk");
}

TEST_CASE("a backup needs exactly the earlier files that it names, and pruning spares them") {
  const Folder folder;
  std::vector<std::string> names;
  for (int i = 0; i < 3; ++i) {  // within one second
    names.push_back(new_name(folder.path(), 1'790'000'000'000));
    (void)write_backup(names.back(), std::to_string(i));
  }
  CHECK(paths_in(folder) == names);
  const auto first = BackupFile::open(names[0]);
  REQUIRE(first);
  const std::string last = new_name(folder.path(), 1'790'000'001'000);
  Index index = first->index();
  index.id = "last";
  index.needs = {{std::filesystem::path(names[0]).filename(), "0"}};
  for (IndexEntry& entry : index.blocks) {
    entry.file = 1;
  }
  REQUIRE((*BackupWriter::create(last))->finish(index));
  CHECK(is_sound(last));
  CHECK(delete_old(last, 1).value().deleted == 2u);
  CHECK(paths_in(folder) == std::vector{names[0], last});
  CHECK(is_sound(folder.path()));  // its newest backup
  (void)write_backup(names[0], "another");
  const auto replaced = Backup::open(last);
  REQUIRE_FALSE(replaced);
  CHECK(replaced.error().what.contains("which is another one"));
  std::filesystem::remove(names[0]);
  const auto missing = Backup::open(last);
  REQUIRE_FALSE(missing);
  CHECK(missing.error().what.contains("which is missing"));
}

TEST_CASE("two backups are never written to one directory at the same time") {
  const Folder folder;
  const auto lock = DirectoryLock::take(folder.path());
  REQUIRE(lock);
  CHECK_FALSE(DirectoryLock::take(folder.path()));
}

}  // namespace
}  // namespace starling::backup
