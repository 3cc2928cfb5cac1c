import Foundation
import TestSupport
import Testing

/// A release's demo has data of every feature. This program continues it in the same folder.
@Suite("Every feature's data survives an upgrade", .serialized)
struct DemoUpgradeTests {
    /// A released program, which lies beside the shared test data (`Tests/Fixtures/README.md`).
    struct Release: Sendable {
        let commit: String
        /// The version of wasmtime that it loads, if any.
        let wasmtime: String?

        var archive: String? {
            SharedData.root?.deletingLastPathComponent()
                .appending(path: "releases/\(commit)-cairn.xz").path
        }
    }

    /// 0.5.0 to 0.8.0.
    static let releases = [
        Release(commit: "0a93774f", wasmtime: nil), Release(commit: "13911278", wasmtime: "51.0.0"),
        Release(commit: "de00ab33", wasmtime: "48.0.0"),
        Release(commit: "972cfdb9", wasmtime: "48.0.0"),
    ]

    static let hasPrograms = releases.allSatisfy {
        FileManager.default.fileExists(atPath: $0.archive ?? "")
    }

    /// The lists that must not shrink, by the wallet that reads them.
    private static let lists = [
        "patient": [
            "/fhir/MedicationRequest", "/fhir/MedicationDispense", "/fhir/ImagingStudy",
            "/api/v1/claims", "/api/v1/policies", "/api/v1/trials", "/api/v1/peer-support",
        ],
        "peer": ["/api/v1/peer-support"],
        "doctor": ["/dicomweb/studies", "/api/v1/trials"],
        "clerk": ["/api/v1/claims"],
        "pharmacist": ["/fhir/MedicationDispense"],
        "insurer-officer": ["/api/v1/claims", "/api/v1/policies"],
        "researcher": ["/api/v1/studies", "/api/v1/trials", "/api/v1/models"],
        "public-health-officer": ["/api/v1/public-health/cases"],
    ]

    @Test(
        .soak, .enabled(if: hasPrograms, "needs the released programs: Tests/Fixtures/README.md"),
        arguments: releases)
    func everybodyFindsWhatTheReleaseStored(_ release: Release) async throws {
        let folder = try TempFolder("demo-upgrade")
        let port = try SampleNetwork.freePorts(7)
        let program = try await release.unpack(into: folder)
        let released = try await RunningDemo(
            in: folder, isBasic: false, port: port, program: program)
        let before = try await items(in: released.report, folder)
        #expect(before.filter(\.value.isEmpty).keys.sorted() == [])
        #expect(try await released.stop().exit == 0)

        let current = try await RunningDemo(in: folder, isBasic: false, port: port)
        try await Network.eventually("every list has what it had") {
            let after = try await items(in: current.report, folder)
            let lost = before.map { ($0, $1.subtracting(after[$0] ?? [])) }.filter { !$1.isEmpty }
            return (lost.isEmpty, "\(lost)")
        }
        #expect(try await current.stop().exit == 0)
        for member in current.report.members {
            let data = URL(filePath: member.wallet).deletingLastPathComponent()
                .deletingLastPathComponent()
            let verified = try await CairnBinary.run(["verify", "--data", data.path])
            #expect(verified.exit == 0, "\(verified)")
        }
    }

    /// The ids, pseudonyms and DICOM study UIDs in each list.
    private func items(in report: RunningDemo.Report, _ folder: TempFolder) async throws
        -> [String: Set<String>]
    {
        var items: [String: Set<String>] = [:]
        for (label, paths) in Self.lists {
            let wallet = folder.url("demo/people/\(label).wallet").path
            // The patient's peer is not among the people whom the demo lists, and is at the clinic.
            let person = report.people.first { $0.wallet.hasSuffix("/\(label).wallet") }
            let client = try await DemoTests().client(person?.url ?? report.members[1].url, wallet)
            for path in paths {
                let answer = try await client.get(path)
                let found = answer.text.matches(
                    of: #/"(?:id|pseudonym|fullUrl|0020000D":\{"vr":"UI","Value)":\[?"([^"]+)"/#)
                // A search result's own id is new each time.
                let bundle = path.hasPrefix("/fhir") ? answer.object["id"] as? String : nil
                items["\(label) \(path)"] =
                    answer.status == 200
                    ? Set(found.map { String($0.1) }).subtracting([bundle ?? ""]) : []
            }
        }
        return items
    }
}

extension DemoUpgradeTests.Release {
    /// Returns a script that starts the released program with this toolchain's libraries.
    func unpack(into folder: TempFolder) async throws -> String {
        let script = """
            xz -dc "$1" >release
            libraries=$(swiftc -print-target-info | grep -A1 runtimeLibraryPaths | cut -sd'"' -f2 | tail -1)
            printf '#!/bin/sh\\nLD_LIBRARY_PATH=%s exec %s/release "$@"\\n' "$libraries" "$PWD" >cairn
            chmod +x release cairn
            [ -n "$2" ] || exit 0
            wheel=$("$3" "released-wasmtime-$2" --no-deps --only-binary :all: "wasmtime==$2")
            cp "$wheel"/lib/python3*/site-packages/wasmtime/linux-*/_libwasmtime.so libwasmtime.so
            """
        let installer = CairnBinary.repository.appending(path: "Scripts/python-environment.sh").path
        let arguments = [try #require(archive), wasmtime ?? "", installer]
        let shell = try ChildProcess(
            "/bin/sh", ["-ec", script, "unpack"] + arguments, folder: folder.path)
        let result = try await shell.result(timeoutSeconds: 120)
        try #require(result.exit == 0, "\(result)")
        return folder.url("cairn").path
    }
}
