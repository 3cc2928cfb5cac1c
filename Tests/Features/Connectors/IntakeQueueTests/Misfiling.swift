import ClientKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import RecordStore
import Testing

/// A hospital at which imports land on Ada although they are Ben's.
struct Misfiling {
    let member: TestMember
    let doctor, ada, ben: TestPerson

    init(_ member: TestMember) async throws {
        self.member = member
        doctor = try await member.enrol(.practitioner, name: "Dr. Lind")
        ada = try await member.enrolPatient(
            "ada", #","name":[{"family":"Okafor","given":["Ada"]}],"birthDate":"1980-02-03""#,
            identifiers: #",{"system":"urn:oid:1.2.3","value":"A-470011"}"#)
        ben = try await member.enrolPatient(
            "ben", #","name":[{"family":"Moss","given":["Ben"]}],"birthDate":"1961-07-09""#,
            identifiers: #",{"system":"urn:oid:1.2.3","value":"B-220033"}"#)
    }

    /// An ORU^R01 about Ada with a report for each order number.
    static func results(_ numbers: String..., status: String = "F") -> String {
        let orders = numbers.flatMap {
            [
                "OBR|1||\($0)|24326-1^Electrolytes^LN|||20260301100000+0100"
                    + String(repeating: "|", count: 18) + status,
                "OBX|1|NM|2823-3^Potassium^LN||4.1|mmol/L|||||\(status)",
                "NTE|1||Drawn from Ada Okafor. Mrs Okafor was fasting",
            ]
        }
        return
            ([
                "MSH|^~\\&|LIS|LAB|CAIRN|HOSP|20260301120000+0100||ORU^R01|"
                    + "\(numbers[0])\(status)|P|2.5.1",
                "PID|1||A-470011^^^&1.2.3&ISO^MR||Okafor^Ada||19800203|F",
                "PV1|1|O" + String(repeating: "|", count: 17) + "VISIT-9",
            ] + orders).map { $0 + "\r" }.joined()
    }

    /// Imports a file for Ada.
    ///
    /// - Returns: its Provenance, its original, and the records that it made.
    func load(_ bytes: some Sequence<UInt8>, query: String = "") async throws
        -> (provenance: String, file: String, records: [String])
    {
        let reply = try await doctor.send("POST", "/api/v1/imports" + query, body: Array(bytes))
        try #require(try reply.json.at("items.patient") == "ada", "\(reply.text)")
        let provenance = try #require(try reply.json.at("items.provenance"))
        let json = try await doctor.get("/fhir/\(provenance)").json
        let file = try #require(json.at("entity.what.reference"))
        #expect(try await status(of: file) == [200, 200, 404])
        return (provenance, file, json.items("target").compactMap { $0.at("reference") })
    }

    /// What the doctor, Ada and Ben get.
    func status(of reference: String) async throws -> [Int] {
        var all: [Int] = []
        for person in [doctor, ada, ben] {
            all.append(try await person.get("/fhir/\(reference)").status)
        }
        return all
    }

    func move(_ reference: String, to patient: String = "ben") async throws {
        let version = try await doctor.get("/fhir/\(reference)").json.at("meta.versionId") ?? ""
        let reply = try await doctor.post(
            "/api/v1/corrections",
            json: #"{"action":"move","record":"\#(reference)","version":\#(version),"#
                + #""patient":"\#(patient)","reason":"Mixed up"}"#)
        try #require(reply.status == 201, "\(reply.text)")
    }

    /// - Parameter alone: whether the rest of its scope is left out.
    /// - Returns: what went.
    @discardableResult
    func erase(_ reference: String, alone: Bool = false) async throws -> Set<String> {
        try await erase(query: "record=\(reference)") { !alone || $0 == reference }.records
    }

    func erase(query: String, where isMeant: (String?) -> Bool = { _ in true }) async throws
        -> (id: Digest, records: Set<String>)
    {
        let officer = try await member.enrol(.privacyOfficer)
        let scope = try await officer.get("/api/v1/erasures/scope?\(query)").json
            .items("records").filter { isMeant($0.at("reference")) }
        let act = ErasureContractCommand.request(
            records: scope.compactMap { Identifier(hex: $0.at("record") ?? "") },
            ground: "unlawful", reason: "checked")
        let erasure = try await officer.stamp("erasure", act.bytes)
        _ = try await TestNetwork.value("\(query) is erased") {
            try member.node.engine.state.erasure(erasure)?.standing == .done ? true : nil
        }
        return (erasure, Set(scope.compactMap { $0.at("reference") }))
    }

    func wait(until other: TestMember, has isThere: Bool, _ references: [String]) async throws {
        for reference in references {
            let record = try member.node.records.row(named: reference, type: nil).record
            _ = try await TestNetwork.value("a copy of \(reference) is there: \(isThere)") {
                try (other.node.records.index.current(record: record) != nil) == isThere
                    ? true : nil
            }
        }
    }
}

extension [String] {
    /// The first reference to a resource of a type.
    func first(_ type: String) throws -> String { try #require(first { $0.hasPrefix(type + "/") }) }
}
