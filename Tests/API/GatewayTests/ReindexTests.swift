@testable import Erasure
import FHIR
import FHIRAPI
import FHIRSearch
import FeatureKit
import Foundation
import LedgerCore
@testable import RecordStore
import Reindexing
import Testing

/// Reindexing after an upgrade, and for custom SearchParameters.
@Suite struct ReindexTests {
    /// The hospital that a release wrote (`Tests/Fixtures/README.md`).
    private func releasedNode(_ version: String = "0.4.0") throws -> KeptNode {
        let kept = KeptNode()
        try FileManager.default.createDirectory(at: kept.url, withIntermediateDirectories: true)
        let archive = URL(filePath: #filePath)
            .appending(path: "../../../Fixtures/v\(version)/release.tar.xz").standardized
        let arguments = [
            "tar", "xJf", archive.path, "-C", kept.url.path, "--strip-components=2",
            "release/hospital",
        ]
        try Process.run(URL(filePath: "/usr/bin/env"), arguments: arguments).waitUntilExit()
        return kept
    }

    private func total(_ search: String, _ server: TestServer) async throws -> Int {
        try #require(
            try await server.invoke(search + "&_summary=count")["total"]?.numberText.flatMap {
                Int($0)
            })
    }

    @Test func searchesGoOnWhileContainedResourcesAreIndexed() async throws {
        let kept = try releasedNode("0.5.0")
        let chain = "Observation?patient.gender=female&_count=0"
        try kept.move("providers", to: "unmounted")
        try await kept.serve { server in
            let final = try await total("Observation?status=final", server)
            #expect(final > 0)
            #expect(try await server.invoke(chain).source.contains("until reindexing ends"))
            #expect(try await server.send("DELETE", "/fhir/Flag?patient.name=x").status == 503)
        }
        try kept.move("unmounted", to: "providers")
        try await kept.serve { server in
            try await server.awaitReindexing()
            #expect(try await server.invoke(chain).entryResources.isEmpty)
        }
        #expect(try await kept.verifyIndex() == [])
    }

    @Test func anUpgradeWaitsForUnreadableRecordsAndResumes() async throws {
        let kept = try releasedNode()
        #expect(try await kept.verifyIndex().contains { $0.contains("reindex") })
        let oldSearches = [
            "Patient?gender=other", "Observation?date=ge2000", "Encounter?date=lt2100",
        ]
        try kept.move("providers", to: "unmounted")
        let before = try await kept.serve { server in
            try await server.awaitReindexing { $0.percent == 99 && $0.waitingRecords > 100 }
            let refused = try await server.send("GET", "/fhir/Observation?status=final")
            #expect(refused.status == 503 && refused.headers["retry-after"] != nil)
            #expect(
                refused.text.contains("status") && refused.text.contains("99 %"), "\(refused.text)")
            let status = try await server.invoke("$reindex")
            #expect(status.value(named: "status")?.string == "in-progress")
            #expect(status.value(named: "lostRecords")?.numberText == "0")
            #expect(try server.node.records.index.hasAllMarks)
            var totals: [Int] = []
            for search in oldSearches { totals.append(try await total(search, server)) }
            return totals
        }
        #expect(before.allSatisfy { $0 > 0 })
        try kept.move("unmounted", to: "providers")
        #expect(try await kept.verifyIndex().contains { $0.contains("reindex") })
        try await kept.serve { server in
            try await server.awaitReindexing()
            let patient = try await server.invoke("Patient?gender=female").entryResources[0]
            let matches = try await server.invoke(
                "Patient/$match",
                #"{"resourceType":"Parameters","parameter":[{"name":"resource","resource":"#
                    + patient.source + "}]}")
            #expect(matches.entryResources.map(\.reference).contains(patient.reference))
            let all = try await server.invoke("Observation?_count=1000").entryResources
            let final = all.count { $0["status"]?.string == "final" }
            #expect(final > 100)
            #expect(try await total("Observation?status=final", server) == final)
            for (search, count) in zip(oldSearches, before) {
                #expect(try await total(search, server) == count, "\(search)")
            }
        }
        #expect(try await kept.verifyIndex() == [])
    }

    private static func definition(
        _ code: String, _ type: String, _ expression: String, id: String? = nil,
        base: String = "Patient", status: String = "active"
    ) -> String {
        #"""
        {"resourceType":"SearchParameter","id":"\#(id ?? code)","url":"urn:\#(code)","name":"P",
        "status":"\#(status)","description":"d","code":"\#(code)","base":["\#(base)"],
        "type":"\#(type)","expression":"\#(expression)"}
        """#
    }

    private static func patient(_ id: String, _ eyes: String, _ number: Int) -> String {
        #"""
        {"resourceType":"Patient","id":"\#(id)","name":[{"family":"\#(id)son"}],"extension":[
        {"url":"urn:eyes","valueCoding":{"system":"urn:colour","code":"\#(eyes)"}},
        {"url":"urn:seen","valueDate":"202\#(number)-05-01"},
        {"url":"urn:rank","valueInteger":\#(number)},
        {"url":"urn:page","valueUri":"urn:page:\#(number)"},
        {"url":"urn:friend","valueReference":{"reference":"Patient/ann"}},
        {"url":"urn:size","valueQuantity":{"value":\#(number),"code":"m",
        "system":"http://unitsofmeasure.org"}}]}
        """#
    }

    private static let eyes = definition("eyes", "token", "Patient.extension('urn:eyes')")

    @Test func customParametersFollowTheirResources() async throws {
        let kept = KeptNode()
        let definitions = [
            Self.eyes, Self.definition("surname", "string", "Patient.name.family"),
            Self.definition("seen", "date", "Patient.extension('urn:seen').value"),
            Self.definition("rank", "number", "extension.where(url = 'urn:rank').value"),
            Self.definition("page", "uri", "extension('urn:page')", base: "DomainResource"),
            Self.definition("friend", "reference", "Patient.extension('urn:friend').value"),
            Self.definition("size", "quantity", "Patient.extension('urn:size').value as Quantity"),
        ]
        let expected: KeyValuePairs = [
            "Patient?eyes=urn:colour%7Cblue": ["ann", "cy"], "Patient?surname=BOBS": ["bob"],
            "Patient?seen=ge2022": ["bob", "cy"], "Patient?rank=lt2": ["ann"],
            "Patient?page=urn:page:3": ["cy"], "Patient?friend.rank=1": ["ann", "bob", "cy"],
            "Patient?size=200%7Chttp://unitsofmeasure.org%7Ccm": ["bob"],
        ]
        try await kept.serve { server in
            try await server.store([Self.patient("ann", "blue", 1), Self.patient("bob", "grey", 2)])
            try await server.store(definitions)
            try await server.store([Self.patient("cy", "blue", 3)])
            try await server.awaitReindexing()
            try await server.expectMatches(expected)
        }
        #expect(try await kept.verifyIndex() == [])
        try await kept.serve { try await $0.expectMatches(expected) }
        try FileManager.default.removeItem(at: kept.url.appending(path: "index/index.sqlite"))
        try await kept.serve { server in
            try await server.awaitReindexing()
            try await server.expectMatches(expected)
            try await server.store([
                Self.definition("eyes", "token", "Patient.name.family"),
                Self.definition("seen", "date", "Patient.birthDate", status: "retired"),
            ])
            #expect(try await server.send("DELETE", "/fhir/SearchParameter/rank").status < 300)
            try await server.awaitReindexing()
            try await server.expectMatches([
                "Patient?eyes=blue": [], "Patient?eyes=annson": ["ann"],
            ])
            try await server.expectRefusals([
                ("Patient?seen=2022", 400, "status is not active"), ("Patient?rank=1", 400, "rank"),
            ])
        }
        #expect(try await kept.verifyIndex() == [])
    }

    @Test func unusableDefinitionsAreStoredAndExplained() async throws {
        try await TestServer.with { server in
            let long = String(repeating: "name | ", count: 700) + "name"
            let many = (0..<ParameterDefinition.activeMax).map {
                Self.definition("p\($0)", "token", "Patient.gender")
            }
            try await server.store(
                [
                    Self.patient("ann", "blue", 1), Self.eyes,
                    Self.definition("eyes", "string", "Patient.name", id: "second"),
                    Self.definition("family", "string", "Patient.name.given"),
                    Self.definition("open", "token", "Patient.name.where("),
                    Self.definition("typo", "token", "Patient.nmae"),
                    Self.definition("adult", "token", "birthDate < today()"),
                    Self.definition("pair", "composite", "Patient"),
                    Self.definition("long", "string", long),
                ] + many)
            try await server.awaitReindexing()
            try await server.expectMatches([
                "Patient?eyes=blue": ["ann"], "Patient?family=annson": ["ann"],
                "Patient?p98=male": [],
            ])
            try await server.expectRefusals([
                ("Patient?open=x", 400, "SearchParameter/open is not in effect"),
                ("Patient?typo=x", 400, "nmae is not an element"),
                ("Patient?adult=true", 400, "today()"),
                ("Patient?pair=x", 400, "its type"), ("Patient?long=x", 400, "longer than"),
                ("Patient?p99=male", 400, "limit of 100"),
            ])
            let status = try await server.invoke("$reindex").source
            #expect(status.contains("R4 defines this code") && status.contains("has the same code"))
        }
    }

    @Test func aLostRecordHoldsUpNothing() async throws {
        try await TestServer.with { server in
            try await server.store([Self.patient("ann", "blue", 1), Self.patient("bob", "blue", 2)])
            let row = try #require(
                try server.node.records.index.current(type: "Patient", fhirID: "ann"))
            let version = ErasurePlan.Version(
                record: row.record, version: row.version, locator: row.locator, transaction: nil)
            _ = try server.node.eraser.destroyKeys(.sha256(row.record.bytes), of: [version])
            try await server.store([Self.eyes])
            try await server.awaitReindexing()
            try await server.expectMatches(["Patient?eyes=blue": ["bob"]])
            #expect(try server.node.reindexStatus.lostRecords == 1)
            #expect(try await total("Patient?name=annson", server) == 1)
        }
    }

    /// As a write that was planned before the SearchParameter and is published after its job.
    @Test func aVersionIndexedWithEarlierParametersIsReadAgain() async throws {
        try await TestServer.with { server in
            try await server.store([Self.patient("ann", "blue", 1), Self.eyes])
            try await server.awaitReindexing()
            let records = server.node.records
            let stored = try await records.read(type: "Patient", id: "ann", for: .rule)
            let place = try #require(try records.index.places(of: stored.row.record).first?.place)
            let version = try IndexedVersion(
                sidecar: stored.sidecar, content: stored.content, locator: stored.row.locator,
                contributors: [], parameters: .standard)
            try records.index.add([
                IndexedCopy(version: version, transaction: place.transaction, height: place.height)
            ])
            let early = try await server.send("GET", "/fhir/Patient?eyes=blue")
            #expect(early.status == 503 || early.text.contains("annson"), "\(early.text)")
            try await server.awaitReindexing()
            try await server.expectMatches(["Patient?eyes=blue": ["ann"]])
        }
    }
}
