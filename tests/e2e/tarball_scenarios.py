"""The tarball, installed by the commands of docs/operate/install.md, and the files of the image: each in a temporary root."""

import os
import re
import shutil
import subprocess
import tarfile

from harness import BIN, ROOT, Skip, check, check_contains, check_equal, need_program, need_root
from servers import Redis

TOOLS = {"sh": "dash", "mawk": "mawk", "tar": "tar", "gzip": "gzip", "id": "coreutils", "install": "coreutils", "useradd": "passwd"}
LINKS = {"bin": "usr/bin", "lib": "usr/lib", "lib64": "usr/lib64", "usr/local/lib": "lib64"}


def output_of(*command):
    done = subprocess.run(command, capture_output=True, text=True, timeout=300)
    check_equal(done.returncode, 0, f"exit code of {command}: {done.stderr}")
    return done.stdout


def make_root(root):
    """A system with a merged /usr, a few tools with their shared libraries, and glibc."""
    for link, target in LINKS.items():
        ((root / link).parent / target).mkdir(parents=True)
        (root / link).symlink_to(target)
    (root / "proc/self").mkdir(parents=True)
    (root / "proc/self/exe").symlink_to("/usr/local/bin/kvd")  # the loader takes $ORIGIN from it
    (root / "etc").mkdir()
    (root / "etc/passwd").write_text("root:x:0:0::/:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\n")
    for tool, package in TOOLS.items():
        need_program(tool, package)
        shutil.copy(shutil.which(tool), root / "bin")
    for library in set(re.findall(r"\s/(\S+) \(0x", output_of("ldd", *(root / "bin").iterdir()))):
        (root / library).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(f"/{library}", root / library)
        if library.endswith("/libc.so.6"):  # the tools need only a part of glibc
            shutil.copy(f"/{library}".replace("libc.so.6", "libresolv.so.2"), (root / library).parent)


def owners_and_modes(paths):
    return {path: (path.lstat().st_uid, path.lstat().st_gid, path.lstat().st_mode) for path in paths}


def scenario_tarball(lab):
    """the manual's commands install and upgrade from the tarball, and keep links, owners and the configuration"""
    need_root("chroot")
    if not (BIN.parent / "cmake_install.cmake").exists():
        raise Skip(f"{BIN.parent} is no build folder")
    need_program("patchelf", "patchelf")
    root = lab.path / "root"
    make_root(root)
    os.chown(root / "usr/local", 0, 50)
    output_of(ROOT / "deploy/package/make_tarball", BIN.parent, BIN / "kvd", root)
    (tarball,) = root.glob("*.tar.gz")
    with tarfile.open(tarball) as archive:
        members = {(member.name.split("/")[0], member.uid, member.gid, member.isfile()) for member in archive}
    check_equal(members, {(tarball.name.removesuffix(".tar.gz"), 0, 0, True)}, "top folder, owner and kind of the members")

    def inside(script, user="root"):
        return output_of("chroot", f"--userspec={user}", root, "/bin/sh", "-ec", f"export PATH=/usr/local/bin:/bin\n{script}")

    commands = re.search(r"## From the tarball.*?```sh\n(.*?)```", (ROOT / "docs/operate/install.md").read_text(), re.DOTALL)[1]
    before = owners_and_modes(root.rglob("*"))
    inside(commands)
    unit = dict(re.findall(r"^(\w+)=(.*)", (root / "usr/local/lib/systemd/system/kvd.service").read_text(), re.MULTILINE))
    inside(f"{unit['ExecStart']} --check-config; kvctl --version", user=f"{unit['User']}:{unit['Group']}")
    template = (root / "usr/local/lib/systemd/system/kvd@.service").read_text()
    check_contains(template, "ExecStart=/usr/local/bin/kvd --config /etc/starling/shards/%i.toml", "the unit for shards")

    configuration, kvd = root / "etc/starling/kvd.toml", root / "usr/local/bin/kvd"
    configuration.write_text('name = "mine"\n')
    kvd.write_text("an older version")
    inside(commands)
    check(inside("kvd --version").startswith("kvd "), "the upgrade replaces kvd")
    check_equal(configuration.read_text(), 'name = "mine"\n', "the configuration after an upgrade")
    check_equal(owners_and_modes(before), before, "the files and links of the system")


def scenario_files_of_the_image(lab):
    """with only the files of the image, kvctl follows a Redis and reads other encodings, and OpenSSL has its CAs"""
    need_root("chroot")
    root, node = lab.path / "root", lab.node("a")
    output_of(ROOT / "docker/make_root", BIN.parent, root)
    kvctl = ["env", "-u", "TMPDIR", "chroot", "--userspec=10001:10001", root, "/usr/local/bin/kvctl", "-n", node.doors["client"]]
    with Redis("--repl-diskless-sync-delay", "0") as source:
        output_of("redis-cli", "-u", f"redis://{source.address}", "SET", "followed", "yes")
        output_of(*kvctl, "import", "--from-redis", source.address, "--follow", "--until-caught-up")
    check_equal(node.ok("get", "followed"), "yes", "the key of the source")
    (root / "cities.csv").write_text("id,name\n1,Köln\n", encoding="utf-16")
    output_of(*kvctl, "import", "/cities.csv", "--key", "id")
    check_equal(node.ok("hget", "1", "name"), "Köln", "a field of the table")
    licences = output_of("zcat", root / "usr/local/share/doc/starling/third-party-licences.gz")
    check("LGPL-3.0-linking-exception" in licences, "the image lacks the licence of libraft")
    openssl_folder = output_of("openssl", "version", "-d").split('"')[1].lstrip("/")
    check("BEGIN CERTIFICATE" in (root / openssl_folder / "cert.pem").read_text(), "the default file of OpenSSL has no CA")
