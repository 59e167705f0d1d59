#!/usr/bin/env python3
"""Prints what is inside a published file, as SPDX 2.3 in JSON: the .NET runtime and every package that was linked in.

usage: sbom.py VERSION ARCH PROGRAM      after a publish, which leaves the list of packages in artifacts
"""
import datetime
import hashlib
import json
import os
import pathlib
import re
import sys
import xml.etree.ElementTree as xml


def licence_of(folder: pathlib.Path) -> str:
    """The SPDX expression that a package names; NOASSERTION when it only has a text."""
    specification = next(folder.glob("*.nuspec"))
    for element in xml.parse(specification).iter():
        if element.tag.endswith("}license") and element.get("type") == "expression":
            return element.text or "NOASSERTION"
    return "NOASSERTION"


def package(name: str, version: str, licence: str, registry: str = "nuget") -> dict[str, object]:
    """One entry of the list."""
    return {
        "SPDXID": "SPDXRef-" + re.sub(r"[^A-Za-z0-9.-]", "-", name),
        "name": name,
        "versionInfo": version,
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        "licenseConcluded": licence,
        "licenseDeclared": licence,
        "copyrightText": "NOASSERTION",
        "externalRefs": [
            {
                "referenceCategory": "PACKAGE-MANAGER",
                "referenceType": "purl",
                "referenceLocator": f"pkg:{registry}/{name.replace('@', '%40')}@{version}",
            }
        ],
    }


def linked_packages(assets: dict) -> list[dict[str, object]]:
    """Those that bring code for run time, and the runtime itself."""
    folders = [pathlib.Path(folder) for folder in assets["packageFolders"]]
    target = next(part for name, part in assets["targets"].items() if "/" in name)
    found = []
    for key, parts in target.items():
        if parts["type"] == "package" and any(file.endswith(".dll") for file in parts.get("runtime", {})):
            name, version = key.split("/")
            place = next(f / name.lower() / version for f in folders if (f / name.lower() / version).is_dir())
            found.append(package(name, version, licence_of(place)))
    for framework in assets["project"]["frameworks"].values():
        for part in framework.get("downloadDependencies", []):
            if ".Runtime." in part["name"]:
                found.append(package(part["name"], part["version"].strip("[]").split(",")[0], "MIT"))
    return found


def vendored_packages() -> list[dict[str, object]]:
    """The npm packages that the web UI embeds."""
    notice = pathlib.Path("Orchestrator/Executable/WebUi/Assets/vendor/LICENSE.txt").read_text(encoding="utf-8")
    found = re.findall(r"npm package (\S+) ([\d.]+),", notice)
    return [package(name, version, "MIT", "npm") for name, version in found]


def main() -> None:
    """Writes the document to standard output."""
    version, arch, program = sys.argv[1:]
    assets = json.loads(pathlib.Path(f"artifacts/assets-{arch}.json").read_text(encoding="utf-8"))
    digest = hashlib.sha256(pathlib.Path(program).read_bytes()).hexdigest()
    moment = datetime.datetime.fromtimestamp(int(os.environ["SOURCE_DATE_EPOCH"]), datetime.timezone.utc)
    own = package("swarmnet", version, "Apache-2.0")
    own["externalRefs"] = []
    own["checksums"] = [{"algorithm": "SHA256", "checksumValue": digest}]
    inside = linked_packages(assets) + vendored_packages()
    json.dump(
        {
            "spdxVersion": "SPDX-2.3",
            "dataLicense": "CC0-1.0",
            "SPDXID": "SPDXRef-DOCUMENT",
            "name": f"swarmnet-{version}-linux-{arch}",
            "documentNamespace": f"https://spdx.org/spdxdocs/swarmnet-{version}-{arch}-{digest[:32]}",
            "creationInfo": {"created": moment.strftime("%Y-%m-%dT%H:%M:%SZ"), "creators": ["Tool: sbom.py"]},
            "packages": [own, *inside],
            "relationships": [
                {
                    "spdxElementId": "SPDXRef-DOCUMENT",
                    "relationshipType": "DESCRIBES",
                    "relatedSpdxElement": own["SPDXID"],
                },
                *(
                    {
                        "spdxElementId": own["SPDXID"],
                        "relationshipType": "CONTAINS",
                        "relatedSpdxElement": part["SPDXID"],
                    }
                    for part in inside
                ),
            ],
        },
        sys.stdout,
        indent=1,
    )


main()
