// Creates a patient, reads and finds it, and verifies the proof that it is on the ledger.
import CairnClient
import FHIR
import Foundation

func fail(_ message: String) -> Never {
    FileHandle.standardError.write(Data("error: \(message)\n".utf8))
    exit(1)
}

func roundTrip(_ cairn: CairnConnection, trust: [UInt8]) async throws {
    let patient = try FHIRResource(
        json: #"{"resourceType": "Patient", "name": [{"family": "Example", "given": ["Ada"]}]}"#)
    guard let id = try await cairn.create(patient).id else { fail("the server assigned no id") }
    print("created Patient/\(id)")

    let stored = try await cairn.read("Patient", id: id)
    print("read \(String(decoding: stored.json, as: UTF8.self))")

    let matches = try await cairn.search("Patient", parameters: [("name", "Example")])
    guard matches.contains(where: { $0.id == id }) else { fail("the search missed the patient") }
    print("found \(matches.count) with the name Example")

    let proof = try await cairn.proof(of: "Patient", id: id, includingContent: true)
    let verified = try VerifiedProof(verifying: proof, trusting: trust)
    guard verified.content == patient.json else { fail("the proof is about other content") }
    print("verified version \(verified.version) of record \(verified.record)")
}

let arguments = CommandLine.arguments
guard arguments.count == 4 else { fail("usage: PatientRoundTrip URL WALLET TRUST_FILE") }
do {
    let trust = [UInt8](try Data(contentsOf: URL(filePath: arguments[3])))
    try await CairnConnection.connect(to: arguments[1], credentials: .wallet(path: arguments[2])) {
        try await roundTrip($0, trust: trust)
    }
} catch {
    fail("\(error)")
}
