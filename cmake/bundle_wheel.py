"""Makes a wheel portable: bundle_wheel.py WHEEL FOLDER. launch/wheel.sh runs it.

auditwheel copies the shared libraries into the wheel, but not their licences. This script adds
them, from the Debian or conda packages that own the libraries, names them in the wheel's
metadata, and prints the new wheel's path.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn


@dataclass
class Package:
    name: str
    origin: str  # says where its sources can be found
    licences: dict[str, Path]  # by the names that they get in the wheel
    lgpl: set[str]  # the SPDX names of the versions of the LGPL that it declares


def fail(text: str, hint: str) -> NoReturn:
    print(f"error: wheel: {text}\nhint: {hint}", file=sys.stderr)
    sys.exit(70)


def output(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.stderr.write(done.stderr)
        fail(f"{command[0]} failed", "the messages above say why")
    return done.stdout


def unpack(wheel: Path, folder: Path) -> Path:
    output("wheel", "unpack", "--dest", folder, wheel)
    return next(folder.iterdir())


def lgpl_versions(declared: str) -> set[str]:
    """Reads both Debian's LGPL-2.1+ and SPDX's LGPL-2.1-or-later."""
    found = re.findall(r"LGPL[-v]*(2\.1|2|3)(?:\.0)?(\+|-or-later)?", declared)
    return {f"LGPL-{float(version)}-{'or-later' if later else 'only'}" for version, later in found}


def debian_lgpl_versions(notice: str) -> set[str]:
    """A notice in free form names the file of a licence, and says "any later version" in words."""
    fields = re.findall(r"^License:.*", notice, re.MULTILINE)
    later = "+" if re.search(r"any\s+later\s+version", notice) else ""
    files = [name + later for name in re.findall(r"common-licenses/(LGPL-[\d.]*\d)", notice)]
    return lgpl_versions(" ".join(fields)) or lgpl_versions(" ".join(files))


def conda_package(file: Path) -> Package | None:
    prefix = next((folder for folder in file.parents if (folder / "conda-meta").is_dir()), None)
    if prefix is None:
        return None
    for path in prefix.glob("conda-meta/*.json"):
        record = json.loads(path.read_text())
        if str(file.relative_to(prefix)) in record["files"]:
            folder = Path(record["extracted_package_dir"], "info", "licenses")
            texts = {str(text.relative_to(folder)): text for text in folder.rglob("*") if text.is_file()}
            return Package(record["name"], f"conda package {path.stem}", texts, lgpl_versions(record.get("license", "")))
    return None


def debian_package(file: Path) -> Package | None:
    if not shutil.which("dpkg-query"):
        return None
    names = [str(file), str(file).removeprefix("/usr")]  # dpkg knows some files by their old place in /lib
    found = subprocess.run(["dpkg-query", "-S", *names], capture_output=True, text=True, check=False).stdout
    if not found:
        return None
    owner = found.partition(": ")[0]
    name = owner.partition(":")[0]
    origin = output("dpkg-query", "-W", "-f", "Debian source package ${source:Package} ${source:Version}", owner)
    notice = Path("/usr/share/doc", name, "copyright")
    if not notice.is_file():
        return Package(name, origin, {}, set())
    text = notice.read_text("latin-1")
    # The notice refers to the common licences instead of quoting them.
    common = [Path(path) for path in re.findall(r"/usr/share/common-licenses/[\w.-]*\w", text)]
    texts = {path.name: path for path in [notice, *common] if path.is_file()}
    return Package(name, origin, texts, debian_lgpl_versions(text))


def package_of(file: Path) -> Package:
    package = conda_package(file) or debian_package(file)
    if package is None or not package.licences:
        fail(
            f"the licence of {file} was not found",
            "build with the libraries of Debian's packages, or of a conda environment whose package cache still exists",
        )
    return package


def bundled_files(plain: Path, repaired: Path) -> list[Path]:
    """The files of this machine that the repaired wheel contains."""
    loaded = re.findall(r"=> (/.*) \(0x", output("ldd", plain / "mtps/native/bin/mtps"))
    by_name = {path.name: path for path in (Path(name).resolve() for name in loaded)}
    copies = sorted((repaired / "mtps.libs").iterdir())
    libraries = [by_name[re.sub(r"-[0-9a-f]{8}\.", ".", copy.name, count=1)] for copy in copies]
    # xxHash is compiled in from its header.
    includes = output("pkg-config", "--variable=includedir", "libxxhash").strip()
    return [*libraries, Path(includes, "xxhash.h").resolve()]


def add_licences(packages: dict[Path, Package], folder: Path) -> None:
    lines = [
        "This wheel contains these files of other projects. Each package's licence is in its folder.",
        "Together, these are what the wheel's metadata calls LicenseRef-bundled-libraries.",
        "A package that is marked LGPL is under that licence wholly or in part. The libraries are",
        "shared ones in mtps.libs, where you may replace them. Only their names, their search paths",
        "and the names of libxml2's symbols were changed. The packages named here have their sources.",
        "",
    ]
    for file, package in packages.items():
        lines.append(f"{file.name}: {package.name}/ ({', '.join([package.origin, *sorted(package.lgpl)])})")
        for name, text in package.licences.items():
            copy = folder / package.name / name
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(text, copy)
    (folder / "README").write_text("\n".join(lines) + "\n")


def declare_licences(packages: list[Package], info: Path) -> None:
    """The LGPL is named because it binds whoever passes the wheel on. One reference stands for the many others."""
    lgpl = sorted({name for package in packages for name in package.lgpl})
    texts = sorted(path for path in (info / "licenses" / "bundled").rglob("*") if path.is_file())
    lines = (info / "METADATA").read_text("utf-8").split("\n")
    at = next(i for i, line in enumerate(lines) if line.startswith("License-Expression: "))
    lines[at] = " AND ".join([lines[at], *lgpl, "LicenseRef-bundled-libraries"])
    lines[at + 1 : at + 1] = [f"License-File: {text.relative_to(info / 'licenses')}" for text in texts]
    (info / "METADATA").write_text("\n".join(lines), "utf-8")


def hide_libxml2(repaired: Path, work: Path) -> None:
    """Renames the symbols of libxml2, which libarchive needs. Open MPI is loaded later, and its hwloc would otherwise
    call them in place of those of its own libxml2, which may be of another release."""
    libraries = sorted((repaired / "mtps.libs").iterdir())
    for xml in (library for library in libraries if library.name.startswith("libxml2-")):
        listed = output("nm", "--dynamic", "--defined-only", "--format=posix", xml).splitlines()
        names = {name.partition("@")[0] for name, kind, *_ in map(str.split, listed) if kind != "A"}
        renames = work / "renames"
        renames.write_text("".join(f"{name} mtps_{name}\n" for name in sorted(names) if not name.startswith(("_init", "_fini"))))
        for library in libraries:
            if library == xml or xml.name in output("patchelf", "--print-needed", library).split():
                output("patchelf", "--rename-dynamic-symbols", renames, library)


def bundle(wheel: Path, folder: Path, work: Path) -> Path:
    output("auditwheel", "repair", "--zip-compression-level=0", "--wheel-dir", work / "stored", wheel)
    stored = next((work / "stored").iterdir())
    repaired = unpack(stored, work / "repaired")
    for library in repaired.glob("mtps_infer/*.so*"):  # conda's compiler records its own folder
        output("patchelf", "--remove-rpath", library)
    hide_libxml2(repaired, work)
    packages = {file: package_of(file) for file in bundled_files(unpack(wheel, work / "plain"), repaired)}
    info = next(repaired.glob("*.dist-info"))
    add_licences(packages, info / "licenses" / "bundled")
    declare_licences(list(packages.values()), info)
    (work / "packed").mkdir()
    output("wheel", "pack", "--dest-dir", work / "packed", repaired)
    packed = next((work / "packed").iterdir())
    return Path(shutil.move(packed, folder / packed.name))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temporary:
        print(bundle(Path(sys.argv[1]), Path(sys.argv[2]), Path(temporary)))
