import AccessPolicy
import ClientKit
import Consent
import FHIR
import FHIRAPI
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

extension TestPerson {
    func json(_ path: String) async throws -> JSONView {
        try JSONDocument(parsing: try await page(path)).root
    }

    /// The ids on all pages of a search, sorted. Each page's total must be their number.
    func ids(_ search: String) async throws -> [String] {
        var ids = [String]()
        var totals = Set<String>()
        var next = Optional("/fhir/" + search)
        while let path = next {
            let bundle = try await json(path)
            ids += bundle.resources.compactMap { $0["id"]?.string }
            if let total = bundle["total"]?.numberText { totals.insert(total) }
            next = bundle.items("link").first { $0["relation"]?.string == "next" }?["url"]?.string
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

extension TestMember {
    /// Registers a Patient. Those with one national number and given name are linked across
    /// members.
    @discardableResult
    func register(
        _ id: String, _ given: String = "Maren", as person: TestPerson? = nil, _ more: String = ""
    ) async throws -> Identifier {
        let own = person.map { #"{"system":"urn:cairn:person","value":"\#($0.id)"},"# } ?? ""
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
    func prescribe(_ id: String, _ patient: String, _ more: String = "") async throws -> String {
        let record = try await put(
            "MedicationRequest", id,
            #","status":"active","intent":"order","medicationCodeableConcept":{"text":"\#(id)"},"#
                + #""subject":{"reference":"Patient/\#(patient)"}\#(more)"#)
        return "\(record)"
    }

    /// Shares a patient's records, or some, and waits until those that are awaited have come.
    @discardableResult
    func send(
        _ patient: String, _ only: [String] = [], to other: TestMember, awaiting ids: [String]
    ) async throws -> LedgerCore.Digest {
        let id = try await party.share(patient, only, with: other.id)
        try await other.expect(ids)
        return id
    }

    func expect(_ ids: [String]) async throws {
        try await TwoNodes.eventually("the copies have come") {
            try party.reader.withheldCopies == nil
                && ids.allSatisfy {
                    try node.records.index.found(record: try required(Identifier(hex: $0))) != nil
                }
        }
    }
}

extension TestPerson {
    /// Gives a consent or an objection.
    @discardableResult
    func say(_ draft: ConsentDraft, of patient: String) async throws -> LedgerCore.Digest {
        let prepared = try await member.node.access.consents.prepare(draft, of: patient, by: id)
        return try await stamp("basis", ConsentContractCommand.open(prepared.command).bytes)
    }
}
