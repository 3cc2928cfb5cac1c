import Foundation
import LedgerCore
import Testing

@Suite("A part of a record is shown without the rest", .serialized)
struct CommandDiscloseTests {
    private static let prescription = Data(
        """
        {"resourceType":"MedicationRequest","status":"active","intent":"order",
        "medicationCodeableConcept":{"text":"Acetylsalicylic acid 100 mg"},
        "subject":{"display":"Ada Okafor"},"reasonCode":[{"text":"coronary heart disease"}],
        "dosageInstruction":[{"text":"one each morning"}],"authoredOn":"2026-02-01"}
        """.utf8)

    /// A server with a prescription and a file, and a folder for what leaves it.
    private struct Surgery {
        let bench: Bench
        let folder: TempFolder
        let prescription: String

        static func open() async throws -> Surgery {
            let bench = try await Bench.start("disclose")
            let made = try await bench.client.send(
                "POST", "/fhir/MedicationRequest", CommandDiscloseTests.prescription)
            let id = try #require(made.object["id"] as? String, "\(made)")
            let folder = try TempFolder("disclosed")
            try FileManager.default.copyItem(
                atPath: bench.server.data + "/genesis.cairn",
                toPath: folder.url("genesis.cairn").path)
            return Surgery(bench: bench, folder: folder, prescription: "MedicationRequest/\(id)")
        }

        func disclose(_ record: String, _ paths: String...) async throws -> CommandResult {
            try await bench.server.run(
                ["disclose", record, "--only"] + paths + ["--out", folder.url("rx").path])
        }

        func verify(_ options: [String] = []) async throws -> CommandResult {
            try await CairnBinary.run(
                [
                    "verify", "--disclosure", folder.url("rx").path, "--trust",
                    folder.url("genesis.cairn").path,
                ] + options)
        }
    }

    @Test func pharmacyChecksTheStampWithoutTheDiagnosis() async throws {
        let surgery = try await Surgery.open()
        let made = try await surgery.disclose(
            surgery.prescription, "medicationCodeableConcept", "dosageInstruction.text")
        #expect(made.exit == 0, "\(made)")
        #expect(made.stdout.contains("3 elements shown, 5 hidden"), "\(made)")
        // The pharmacy has the file, a genesis, and nobody to ask.
        try await surgery.bench.server.kill()
        let file = try Data(contentsOf: surgery.folder.url("rx"))
        for hidden in ["coronary", "Okafor", "2026-02-01"] {
            #expect(file.range(of: Data(hidden.utf8)) == nil, "\(hidden)")
        }
        let read = try await surgery.verify()
        #expect(read.exit == 0, "\(read)")
        #expect(read.stdout.contains("ok  author: "), "\(read)")
        #expect(read.stdout.contains("ok  elements: 3 shown, of at most 16\n"), "\(read)")
        #expect(
            read.stdout.hasSuffix(
                """
                the disclosure is valid and shows:
                {
                  "resourceType": "MedicationRequest",
                  "dosageInstruction": [
                    {
                      "text": "one each morning"
                    }
                  ],
                  "medicationCodeableConcept": {
                    "text": "Acetylsalicylic acid 100 mg"
                  }
                }

                """), "\(read)")
        let json = try JSONText(Data(try await surgery.verify(["--json"]).stdout.utf8))
        #expect(json["resource"] != nil && json["proof"] != nil)
        let other = String(repeating: "0", count: 32)
        #expect(try await surgery.verify(["--record", other]).exit == 1)
        #expect(try await surgery.verify(["--not-before", "2999-01-01T00:00:00Z"]).exit == 1)
        #expect(try await surgery.verify(["--proof", "x"]).exit == 2)
        try forge(surgery.folder.url("rx"))
        let forged = try await surgery.verify()
        #expect(
            forged.exit == 1 && forged.stderr.contains("does not match the signed commitment"),
            "\(forged)")
    }

    /// Ten times the dose, under a digest that fits.
    private func forge(_ file: URL) throws {
        var disclosure = try DisclosureFile.read([UInt8](try Data(contentsOf: file)))
        let place = try #require(
            disclosure.pieces.firstIndex { $0.element.hasPrefix("medication") })
        disclosure.pieces[place].element.replace("100 mg", with: "1000 mg")
        try Data(DisclosureFile.bytes(disclosure)).write(to: file)
    }

    @Test func whatCannotBeShownIsRefusedInPlainWords() async throws {
        let surgery = try await Surgery.open()
        let nothing = try await surgery.disclose(surgery.prescription, "dosageInstruction[1]")
        #expect(nothing.exit == 2, "\(nothing)")
        #expect(
            nothing.stderr.contains("no dosageInstruction[1]") && nothing.stderr.contains("text"),
            "\(nothing)")
        let letter = try await surgery.bench.client.send(
            "POST", "/fhir/Binary", Data("a letter".utf8), type: "text/plain")
        let location = try #require(letter.headers["location"], "\(letter)")
        let parts = location.split(separator: "/").map(String.init)
        let id = try #require(parts.firstIndex(of: "Binary").map { parts[$0 + 1] })
        let whole = try await surgery.disclose("Binary/\(id)", "data")
        #expect(whole.exit == 2 && whole.stderr.contains("signed as a whole"), "\(whole)")
        #expect(try await surgery.disclose("MedicationRequest/nobody", "status").exit == 3)
        #expect(!FileManager.default.fileExists(atPath: surgery.folder.url("rx").path))
    }
}
