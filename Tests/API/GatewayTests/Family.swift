import FHIR
import FHIRSearch
import Foundation
import SearchIndex
import TestSupport

/// Records of two people who turn up in each other's: one of them is hidden from a nurse. Modelled
/// on the leaks of real servers, whose own fixtures come along where they are at hand.
struct Family {
    /// A resource with an id of its own.
    struct Entry: Sendable {
        let reference: String
        let json: String
        let isHidden: Bool
    }

    let entries: [Entry]

    /// Whom the nurse may know nothing of.
    static let hidden: Set<String> = ["parent", "smart-leak-parent"]
    /// What names the first of these by one of their records alone.
    private static let derivedPart = "Provenance/parent-origin"
    /// What the nurse may not know of somebody whom they may know of.
    static let hiddenPart = "Condition/child-virus"
    /// Another one, which is put there and deleted again.
    static let deletedPart = "Condition/child-mistake"

    init() throws {
        var resources = try Family.own.components(separatedBy: "\n\n").map {
            try JSONDocument(parsing: Array($0.utf8)).root
        }
        for file in SharedData.files("server-fixtures")
        where ["SmartCompartmentLeak.json", "SmartPatientB.json"].contains(file.lastPathComponent) {
            let bundle = try JSONDocument(parsing: try SharedData.bytes(file)).root
            if let entries = bundle["entry"] {
                resources += entries.elements.compactMap { $0["resource"] }
            }
        }
        entries = resources.map { resource in
            let type = resource["resourceType"]?.string ?? ""
            let id = resource["id"]?.string ?? ""
            let patient =
                type == "Patient"
                ? id
                : PatientCompartment.subject(of: resource)?.split(separator: "/").last
                    .map(String.init)
            let reference = "\(type)/\(id)"
            return Entry(
                reference: reference, json: String(decoding: resource.rawBytes, as: UTF8.self),
                isHidden: [Family.hiddenPart, Family.derivedPart].contains(reference)
                    || patient.map(Family.hidden.contains) ?? false)
        }
    }

    /// Neighbours that are hidden, or are not, each as one transaction.
    var transactions: [(json: String, isHidden: Bool)] {
        var groups: [(entries: [Entry], isHidden: Bool)] = []
        for entry in entries {
            if groups.last?.isHidden == entry.isHidden {
                groups[groups.count - 1].entries.append(entry)
            } else {
                groups.append(([entry], entry.isHidden))
            }
        }
        return groups.map { group in
            let parts = group.entries.map {
                #"{"resource":\#($0.json),"request":{"method":"PUT","url":"\#($0.reference)"}}"#
            }
            return (Family.bundle("transaction", parts), group.isHidden)
        }
    }

    static func bundle(_ type: String, _ entries: [String]) -> String {
        #"{"resourceType":"Bundle","type":"\#(type)","entry":["#
            + entries.joined(separator: ",") + "]}"
    }

    /// One after the other, with an empty line between them.
    private static let own = """
        {"resourceType":"Patient","id":"child","name":[{"family":"Leaf","given":["Ada"]}]}

        {"resourceType":"Patient","id":"parent","name":[{"family":"Leaf","given":["Quentin"]}],
        "birthDate":"1985-11-02","identifier":[{"system":"urn:mrn","value":"Q-1"}],
        "managingOrganization":{"reference":"Organization/clinic"},"text":{"status":"generated",
        "div":"<div xmlns='http://www.w3.org/1999/xhtml'>Quentin Leaf</div>"}}

        {"resourceType":"Observation","id":"child-sugar","status":"final",
        "code":{"coding":[{"system":"http://loinc.org","code":"4548-4"}]},
        "subject":{"reference":"Patient/child"},"effectiveDateTime":"2021-06-10"}

        {"resourceType":"Observation","id":"parent-sugar","status":"final",
        "code":{"coding":[{"system":"http://loinc.org","code":"4548-4"}]},
        "subject":{"reference":"Patient/parent"},"focus":[{"reference":"Patient/child"}],
        "effectiveDateTime":"2021-06-11","valueQuantity":{"value":9.1}}

        {"resourceType":"Observation","id":"child-family","status":"final",
        "code":{"coding":[{"system":"http://loinc.org","code":"8670-2"}]},
        "subject":{"reference":"Patient/child"},"focus":[{"reference":"Patient/parent"}]}

        {"resourceType":"Condition","id":"parent-virus","code":{"text":"HIV"},
        "subject":{"reference":"Patient/parent"},"recordedDate":"2020-02-02"}

        {"resourceType":"Task","id":"parent-task","status":"requested","intent":"order",
        "for":{"reference":"Patient/parent"}}

        {"resourceType":"ServiceRequest","id":"parent-order","status":"draft","intent":"order",
        "subject":{"reference":"Patient/parent"}}

        {"resourceType":"List","id":"parent-list","status":"current","mode":"working",
        "subject":{"reference":"Patient/parent"},"entry":[{"item":{"reference":"Patient/child"}}]}

        {"resourceType":"Device","id":"parent-pump","patient":{"reference":"Patient/parent"}}

        {"resourceType":"GuidanceResponse","id":"parent-advice","moduleUri":"urn:advice",
        "status":"success","subject":{"reference":"Patient/parent"}}

        {"resourceType":"Contract","id":"parent-plan","subject":[{"reference":"Patient/parent"}]}

        {"resourceType":"Provenance","id":"parent-origin","recorded":"2021-06-11T08:00:00Z",
        "target":[{"reference":"Observation/parent-sugar"}],"agent":[{"who":{"display":"HIV"}}]}

        {"resourceType":"Condition","id":"child-virus",
        "code":{"coding":[{"system":"http://snomed.info/sct","code":"86406008"}]},
        "subject":{"reference":"Patient/child"},"recordedDate":"2020-03-03"}

        {"resourceType":"CareTeam","id":"parent-team","status":"active","name":"HIV",
        "subject":{"reference":"Patient/parent"},
        "participant":[{"member":{"reference":"Practitioner/somebody"}}]}

        {"resourceType":"AuditEvent","id":"parent-log","type":{"code":"rest"},
        "recorded":"2021-06-11T08:00:00Z","source":{"observer":{"display":"clinic"}},
        "agent":[{"requestor":true,"who":{"reference":"Patient/parent"}}]}

        {"resourceType":"Coverage","id":"family-plan","status":"active",
        "beneficiary":{"reference":"Patient/child"},"payor":[{"reference":"Patient/parent"}]}

        {"resourceType":"DocumentReference","id":"parent-letter","status":"current",
        "subject":{"reference":"Patient/parent"},
        "content":[{"attachment":{"url":"Binary/parent-scan"}},{"attachment":
        {"url":"Binary/parent-sealed","contentType":"application/vnd.cairn.sealed"}}]}

        {"resourceType":"Observation","id":"child-weight","status":"final",
        "code":{"coding":[{"system":"http://loinc.org","code":"29463-7"}]},
        "subject":{"reference":"Patient/child"},"effectiveDateTime":"2021-06-12"}

        {"resourceType":"Organization","id":"clinic","name":"Leaf clinic"}
        """
}

/// Searches that would find something hidden, by all that it is found by.
struct Probes {
    /// Of searches: type and query. `findsHidden` where somebody who may know of all gets another
    /// answer than who may not.
    private(set) var all: [(url: String, findsHidden: Bool)] = []

    /// Searches that reach a hidden record through another one, count it, or sort by it.
    private static let indirect = [
        // Chains that end at a hidden record, or pass through one.
        "Observation?focus:Patient.birthdate=1985-11-02", "Coverage?payor:Patient.given=quentin",
        "Observation?focus:Patient.gender:not=male",
        "Observation?focus:Patient.gender:missing=true",
        "Coverage?payor.identifier=Q-1&_summary=count", "Observation?subject:Patient.name=leaf",
        "Coverage?payor:Patient._has:Condition:patient:code:text=hiv",
        "Patient?_has:Condition:patient:code=86406008",
        "Patient?_id=child&_has:Observation:focus:code=4548-4",
        "Patient?_has:Condition:subject:_id=child-virus&_total=accurate&_count=0",
        "Patient?_has:Coverage:beneficiary:payor:Patient.given=quentin",
        "Observation?_id=child-weight&patient._has:Condition:patient:recorded-date=2020",
        "Patient?_id=child&_list=parent-list",
        // Includes, also of what is visible behind something hidden.
        "Observation?_id=child-family&_include=Observation:focus", "Coverage?_include=*",
        "Patient?_id=child&_revinclude=Observation:focus", "Patient?_id=child&_revinclude=*",
        "Organization?_id=clinic&_revinclude=Patient:organization",
        "Coverage?_include=Coverage:payor&_include:iterate=Patient:organization",
        "Patient?_id=child&_revinclude=Condition:patient&_elements=id",
        "Observation?_sort=-date,code&_count=2", "Patient?_sort=-given&_count=1",
        "Condition?patient=child&_sort=recorded-date&_total=accurate",
        "Observation?code=4548-4&_total=estimate&_count=1", "Observation?_elements=code",
        "Condition?_content=hiv", "Condition?_content=NOT%20asthma", "Patient?_text=quentin",
        "Observation?code-value-quantity=4548-4$gt8", "Observation?value-quantity=gt8",
        "Patient?phonetic=kwentin,quenton",
    ]

    init(_ entries: [Family.Entry]) throws {
        all = Probes.indirect.map { ($0, true) }
        var seen = Set<String>()
        func add(_ url: String, _ findsHidden: Bool) {
            if seen.insert(url).inserted { all.append((url, findsHidden)) }
        }
        for entry in entries where entry.isHidden {
            let parts = entry.reference.split(separator: "/").map(String.init)
            for query in [
                "", "?_sort=-_lastUpdated", "?_summary=count", "?_total=accurate&_count=2",
                "?_lastUpdated=ge2000-01-01", "?_id=\(parts[1])", "?_count=0",
            ] { add(parts[0] + query, true) }
            add("\(parts[0])?unheard-of=1", false)
            add("\(parts[0])?_cursor=unusable", false)
            add("\(parts[0])/_history", true)
            for path in ["", "/_history", "/_history/1"] { add(entry.reference + path, true) }
            add(entry.reference + "/_history/9", false)
            let root = try JSONDocument(parsing: Array(entry.json.utf8)).root
            for found in SearchIndexer.entries(of: root) {
                // Other entries serve modifiers, which `indirect` asks by.
                guard let known = SearchParameters.standard.parameter(found.parameter, of: parts[0])
                else { continue }
                let parameter = "\(parts[0])?_count=3&\(found.parameter)"
                let isPlain =
                    [.token, .string, .date, .reference].contains(known.kind)
                    && known.code != "phonetic"
                for (modifier, value, findsHidden) in isPlain ? Probes.values(found.value) : [] {
                    add("\(parameter)\(modifier)=\(value)", findsHidden)
                }
                add("\(parameter):missing=false", true)
                add("\(parameter):missing=true", false)
                add("\(parameter):missing=false&_cursor=unusable", false)
            }
        }
    }

    /// Modifier, value, and whether it finds what has the value.
    private static func values(_ value: SearchValue) -> [(String, String, Bool)] {
        switch value {
        case .token(let system, let code):
            let token = (system.map { escaped($0) + "%7C" } ?? "") + escaped(code)
            return [("", token, true), (":not", token, false)]
        case .string(let text):
            let whole = escaped(text)
            return [
                ("", whole, true), (":exact", whole, true),
                (":contains", escaped(String(text.suffix(2))), true),
            ]
        case .date(let low, _, _):
            return low == .min ? [] : [("", "ge" + FHIRTime.date(low), true)]
        case .reference(let type?, let id): return [("", "\(type)/\(id)", true)]
        case .reference, .text, .group: return []
        }
    }

    /// A value in which nothing is a sign of FHIR's search language, or of a URL's.
    private static func escaped(_ text: String) -> String {
        var quoted = ""
        for character in text {
            if "\\$,|".contains(character) { quoted.append("\\") }
            quoted.append(character)
        }
        return quoted.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
    }
}
