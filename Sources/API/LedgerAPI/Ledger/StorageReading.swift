import AccessPolicy
import FHIR
import FeatureKit
package import HTTPKit
import Hummingbird
import LedgerCore
import NodeSupport
package import RecordStore

/// Where this node stores encrypted records, and the health of that storage.
extension LedgerHandler {
    /// The storage backends and the scrub status.
    func storage() -> StorageStatus {
        let storage = StorageReport(node, counting: false)
        let scrub = storage.scrub
        return StorageStatus(
            fragments: storage.fragments, needed: storage.needed,
            providers: storage.providers.map {
                .init(
                    name: $0.name, kind: $0.kind, jurisdiction: $0.jurisdiction,
                    problem: $0.problem,
                    state: .init($0), wrong: $0.wrong, missing: $0.missing, failures: $0.failures)
            },
            fileProblem: scrub.fileProblem, problem: scrub.problem,
            draining: scrub.draining.map { .init(percent: $0.percent, moved: $0.moved) },
            scrub: scrub.current.map { ScrubStatus($0) },
            lastScrub: scrub.last.map { ScrubStatus($0) })
    }

    /// Starts a scrub now, instead of spreading it over days.
    func scrub() throws -> ScrubStart {
        try call.body.requireNone()
        return ScrubStart(beganMs: node.upkeep.scrub())
    }

    /// Where a record, or all of a patient's records, are stored.
    func storagePlaces() async throws -> PlacesReport {
        let rows = try await reader.lookup.erasureScope(
            handlers.erasureTarget(parameters), all: true)
        let places = try await node.places(of: rows)
        return PlacesReport(
            records: places.records, versions: places.versions, packs: places.packs,
            keys: .init(member: places.member, jurisdiction: places.jurisdiction),
            members: places.holders.map {
                .init(member: $0.member, has: $0.has, jurisdiction: $0.jurisdiction)
            },
            providers: places.providers.map {
                .init(
                    name: $0.name, kind: $0.kind, jurisdiction: $0.jurisdiction,
                    fragments: $0.fragments, bytes: $0.bytes)
            })
    }
}

struct StorageStatus: Codable, APIDescribed {
    static let schemaName: String? = "Storage"
    let fragments, needed: Int
    let providers: [Backend]
    let fileProblem, problem: String?
    let draining: Draining?
    let scrub, lastScrub: ScrubStatus?

    struct Backend: Codable, APIDescribed {
        static let fieldDescriptions = ["kind": "folder, bucket, ipfs or node"]
        let name, kind: String
        let jurisdiction, problem: String?
        let state: State
        let wrong, missing, failures: Int
    }
    enum State: String, Codable, CaseIterable {
        case there, away, draining, drained

        init(_ backend: StorageReport.Backend) {
            self =
                backend.isDrained
                ? .drained : backend.isDraining ? .draining : backend.isThere ? .there : .away
        }
    }
    struct Draining: Codable { let percent, moved: Int }
}

struct ScrubStart: Codable { let beganMs: UInt64 }

struct ScrubStatus: Codable, APIDescribed {
    static let schemaName: String? = "Scrub"
    let beganMs: UInt64
    let endedMs: UInt64?
    let asked, whole: Bool
    let percent, fragments, missing, rotten, misplaced, mended, unseen: Int
    let findings: [Finding]

    struct Finding: Codable, APIDescribed {
        static let fieldDescriptions = ["kind": "missing, rotten or misplaced"]
        let kind, provider, fragment: String
        let mended: Bool
    }

    init(_ round: ScrubReport.Round) {
        func count(_ name: String) -> Int { round.counts.first { $0.name == name }?.count ?? 0 }
        beganMs = round.beganMs
        endedMs = round.endedMs
        percent = round.percent
        asked = round.isAsked
        whole = round.isWhole
        fragments = count("fragments")
        missing = count("missing")
        rotten = count("rotten")
        misplaced = count("misplaced")
        mended = count("mended")
        unseen = count("unseen")
        findings = round.findings.map {
            Finding(
                kind: $0.kind, provider: $0.provider, fragment: $0.fragment, mended: $0.isMended)
        }
    }
}

struct PlacesReport: Codable, APIDescribed {
    static let schemaName: String? = "Places"
    let records, versions, packs: Int
    let keys: Keys
    let members: [Holder]
    let providers: [Backend]

    struct Keys: Codable {
        let member: Identifier
        let jurisdiction: String?
    }
    struct Holder: Codable, APIDescribed {
        static let fieldDescriptions = ["has": "copies, keys or token index"]
        let member: Identifier
        let has: String
        let jurisdiction: String?
    }
    struct Backend: Codable {
        let name, kind: String
        let jurisdiction: String?
        let fragments, bytes: Int
    }
}

extension Handlers {
    /// The target that the query names: one record, or all of a patient's records.
    package func erasureTarget(_ parameters: FHIRParameters) throws -> ErasureTarget {
        switch (parameters.value("record"), parameters.value("subject")) {
        case (let record?, nil): return .record(record)
        case (nil, let subject?): return .subject(subject)
        default:
            throw NodeError(
                .badRequest, "specify either record or subject",
                hint: "record=Observation/ID, or subject=ID for all records of a patient")
        }
    }
}
