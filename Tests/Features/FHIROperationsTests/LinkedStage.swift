import AccessPolicy
import AsyncHTTPClient
import CairnClient
import Consent
import FHIR
import FHIRAPI
import FeatureKit
import Gateway
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Logging
import NIOCore
import NIOHTTP1
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import ServiceLifecycle
import Testing

/// Somebody who reads at a member over HTTP.
struct Visitor: Sendable {
    let port: Int
    let token: String

    init(_ person: Speaking, port: Int) throws {
        let node = person.party.node
        self.port = port
        token = try node.secrets.issuer.issue(
            person: person.person, member: person.party.member,
            audience: "cairn/node/\(node.identity.node)", nowMs: Int64(TestNode.clock()))
    }

    func get(_ path: String) async throws -> (status: UInt, text: String) {
        let url = path.hasPrefix("http") ? path : "http://127.0.0.1:\(port)\(path)"
        var request = HTTPClientRequest(url: url)
        request.headers = ["authorization": "Bearer \(token)", "connection": "close"]
        let response = try await HTTPClient.shared.execute(request, timeout: .seconds(120))
        let body = try await response.body.collect(upTo: 8 << 20)
        return (response.status.code, String(buffer: body))
    }

    func text(_ path: String) async throws -> String {
        let answer = try await get(path)
        try #require(answer.status == 200, "\(path): \(answer.text)")
        return answer.text
    }

    func json(_ path: String) async throws -> JSONView {
        try JSONDocument(parsing: Array(try await text(path).utf8)).root
    }

    /// The ids on all pages of a search, sorted. Each page's total must be their number.
    func ids(_ search: String) async throws -> [String] {
        var (ids, totals, next) = ([String](), Set<String>(), Optional("/fhir/" + search))
        while let path = next {
            let page = try await json(path)
            ids += page.resources.compactMap { $0["id"]?.string }
            if let total = page["total"]?.numberText { totals.insert(total) }
            next = page.items("link").first { $0["relation"]?.string == "next" }?["url"]?.string
        }
        #expect(search.contains("include") || totals.isSubset(of: ["\(ids.count)"]), "\(search)")
        return ids.sorted()
    }

    /// The diagnostics of a Bundle's OperationOutcome.
    func warnings(_ search: String) async throws -> [String] {
        try await json("/fhir/" + search).resources.flatMap { $0.items("issue") }
            .compactMap { $0["diagnostics"]?.string }
    }

    /// A section of a patient's `$summary`.
    func section(_ title: String, of patient: String) async throws -> JSONView {
        let composition = try await json("/fhir/Patient/\(patient)/$summary").resources.first
        return try #require(composition?.items("section").first { $0["title"]?.string == title })
    }
}

extension JSONView {
    var resources: [JSONView] { items("entry").compactMap { $0["resource"] } }
}

extension SharingParty {
    /// Runs `body` while the node answers HTTP at a port.
    func serving(_ body: (_ port: Int) async throws -> Void) async throws {
        let (ports, found) = AsyncStream<Int>.makeStream()
        var logger = Logger(label: "test")
        logger.logLevel = .error
        let server = GatewayServer(
            node: node, configuration: GatewayConfiguration(port: 0, version: "0"), logger: logger,
            clock: { TestNode.clock() }, onReady: { found.yield($0) })
        let group = ServiceGroup(configuration: .init(services: [server], logger: logger))
        async let running: Void = group.run()
        var ready = ports.makeAsyncIterator()
        try await body(try #require(await ready.next()))
        await group.triggerGracefulShutdown()
        try await running
    }

    /// Registers a Patient. Those with one national number and given name are linked across
    /// members.
    @discardableResult
    func register(
        _ id: String, _ given: String = "Maren", as person: Speaking? = nil, _ more: String = ""
    ) async throws -> Identifier {
        let own = person.map { #"{"system":"urn:cairn:person","value":"\#($0.person)"},"# } ?? ""
        return try await put(
            "Patient", id,
            #","name":[{"family":"Castellanos","given":["\#(given)"]}],"birthDate":"1961-04-12","#
                + #""identifier":[\#(own){"system":"urn:local","value":"\#(id)"},"#
                + #"{"system":"http://hl7.org/fhir/sid/us-ssn","value":"4711-\#(given)"}]\#(more)"#)
    }

    /// Records a weight; gives the id of its copies.
    @discardableResult
    func weigh(
        _ id: String, _ patient: String, _ kilograms: Int, in year: Int, status: String = "final",
        identifier: String? = nil
    ) async throws -> String {
        let named = identifier.map { #","identifier":[{"system":"urn:lab","value":"\#($0)"}]"# }
        let record = try await put(
            "Observation", id,
            #","status":"\#(status)","code":{"text":"Weight"},"#
                + #""effectiveDateTime":"\#(year)-01-01","#
                + #""subject":{"reference":"Patient/\#(patient)"},"#
                + #""valueQuantity":{"value":\#(kilograms)}\#(named ?? "")"#)
        return "\(record)"
    }

    /// Records a prescription; gives the id of its copies.
    @discardableResult
    func prescribe(_ id: String, _ patient: String) async throws -> String {
        let record = try await put(
            "MedicationRequest", id,
            #","status":"active","intent":"order","medicationCodeableConcept":{"text":"\#(id)"},"#
                + #""subject":{"reference":"Patient/\#(patient)"}"#)
        return "\(record)"
    }

    /// Shares a patient's records, or some, and waits until those that are awaited have come.
    @discardableResult
    func send(
        _ patient: String, _ only: [String] = [], to other: SharingParty, awaiting ids: [String]
    ) async throws -> LedgerCore.Digest {
        let id = try await share(patient, only, with: other.member)
        try await other.expect(ids)
        return id
    }

    func expect(_ ids: [String]) async throws {
        try await TwoNodes.eventually("the copies have come") {
            try reader.withheldCopies == nil
                && ids.allSatisfy {
                    try records.index.found(record: try required(Identifier(hex: $0))) != nil
                }
        }
    }
}

extension Speaking {
    /// Gives a consent or an objection.
    @discardableResult
    func say(_ draft: ConsentDraft, of patient: String) async throws -> LedgerCore.Digest {
        let prepared = try await party.node.access.consents.prepare(draft, of: patient, by: person)
        return try await give(.open(prepared.command))
    }
}
