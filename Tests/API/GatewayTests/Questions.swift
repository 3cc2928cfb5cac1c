/// What a nurse asks who may not know of all that is there.
struct Question: Sendable {
    let method: String
    /// What stands in braces is another one at each server: `InferenceStage.Side.names`.
    let path: String
    var headers: [(String, String)] = []
    var body: String?
    var type = "application/fhir+json"
    var tells = Telling.nurse
    /// A write that succeeds tells the place of its block, too.
    var isByStatus = false

    /// Who is answered otherwise where nothing is hidden: by that a question finds a leak.
    enum Telling: Hashable, Sendable {
        case nurse
        /// The nurse, once others have records as well, or these are filed wrongly.
        case nurseLater
        /// The patient whose records are hidden. To the nurse's role it is refused, or nobody asks
        /// her.
        case patient
        /// Nobody, and why.
        case nobody(String)
    }

    /// Whether it is answered for as long as something happens.
    var isStream: Bool { path.hasPrefix("/api/v1/inbox/events") }

    var name: String { "\(method) \(path) \(headers.map { $0.0 }.joined()) \(body ?? "")" }

    init(
        _ method: String, _ path: String, _ headers: [(String, String)] = [], body: String? = nil
    ) {
        self.method = method
        self.path = path
        self.headers = headers
        self.body = body
    }

    /// All ways to records but searches of one type (`Probes`), in the order in which they are
    /// asked: what would destroy something if it were not hidden comes last.
    static let all: [Question] = [
        reads, careForms, orders, research, FeatureRoutes.all.flatMap(\.questions), operations,
        views, identity, wideSearches, silent, writes,
    ].flatMap { $0 }

    /// A record of somebody of whom the nurse may know nothing.
    private static let sugar = "Observation/parent-sugar"

    private static let reads: [Question] =
        paths.map { Question("GET", $0) } + [
            Question("HEAD", "/fhir/\(sugar)"),
            Question("GET", "/fhir/\(sugar)", [("if-none-match", "*")]),
            Question("GET", "/fhir/Binary/parent-scan", [("range", "bytes=0-0")]),
            Question("POST", "/fhir/Subscription/{subscription}/$status"),
            Question("POST", "/fhir/Subscription/{subscription}/$events"),
            // The page has a form for emergencies.
            Question("GET", "/patients/parent", [("accept", "text/html")]),
        ]

    private static var orders: [Question] {
        var repeats = Question(
            "POST", "/cds-services/repeat-orders",
            body: #"{"hook":"order-sign","hookInstance":"1","context":{"userId":"Practitioner/1","#
                + #""patientId":"parent","draftOrders":{"resourceType":"Bundle"}}}"#)
        repeats.type = "application/json"
        return [
            Question("GET", "/orders/parent-order"),
            Question("POST", "/orders/parent-order/acknowledge"), repeats,
        ]
    }

    private static var research: [Question] {
        let paths = [
            "/api/v1/patients/parent/research", "/patients/parent/research",
            "/patients/parent/research-form",
        ]
        let choices = [
            ("/api/v1/research-forms", #"{"answer":"default","patients":"parent"}"#),
            (paths[0], #"{"answer":"in"}"#),
        ].map { path, body in
            var choice = Question("POST", path, body: body)
            choice.type = "application/json"
            return choice
        }
        return choices + [Question("POST", paths[2])] + paths.map { Question("GET", $0) }
    }

    private static let operations: [Question] = [
        "Patient/parent/$everything", "Patient/child/$everything",
        "Patient/child/$everything?_type=Condition", "Patient/parent/$summary",
        "Patient/child/$summary", "Observation/$lastn?patient=parent",
        "Observation/$lastn?patient=child,parent", "\(sugar)/$validate",
        "DocumentReference/$docref?patient=parent", "Subscription/$status",
    ].flatMap { [Question("GET", "/fhir/\($0)"), Question("POST", "/fhir/\($0)")] }

    /// Tables of all Conditions that there are, and of one patient's.
    private static var views: [Question] {
        let view = #"{"resource":"Condition","select":[{"column":[{"name":"id","path":"id"}]}]}"#
        let encoded = view.utf8.map { "%" + String($0, radix: 16) }.joined()
        let body =
            #"{"resourceType":"Parameters","parameter":"#
            + #"[{"name":"viewResource","resource":\#(view)}]}"#
        let paths = [
            "ViewDefinition/$run", "ViewDefinition/$viewdefinition-run", "$viewdefinition-run",
        ]
        return zip(paths, ["_format=csv", "patient=parent", "patient=child"]).map {
            Question("POST", "/fhir/\($0)?\($1)", body: body)
        } + paths.map { Question("GET", "/fhir/\($0)?viewResource=\(encoded)") }
    }

    /// Matching and linking. None of them writes: no Patient is linked to itself.
    private static var identity: [Question] {
        let match = Question(
            "POST", "/fhir/Patient/$match",
            body: #"{"resourceType":"Parameters","parameter":[{"name":"resource","resource":"#
                + #"{"resourceType":"Patient","#
                + #""identifier":[{"system":"urn:mrn","value":"Q-1"}]}}]}"#
        )
        var decision = Question(
            "POST", "/api/v1/patient-links",
            body: #"{"action":"link","patient":"parent","other":"parent"}"#)
        decision.type = "application/json"
        let forms = [
            ("/identity/parent/parent", "action=link"), ("/identity/child", "other=parent"),
        ].map { path, body in
            var form = Question("POST", path, body: body)
            form.type = "application/x-www-form-urlencoded"
            form.isByStatus = true
            return form
        }
        let pages = [
            "/api/v1/patient-links/parent", "/identity/child/parent", "/identity/parent",
        ]
        return [match, decision] + forms + pages.map { Question("GET", $0) }
    }

    /// The forms that a nurse may open, and their empty submissions.
    private static let careForms: [Question] =
        ([
            "appointment", "visit", "document", "note", "vitals", "score", "allergy", "plan",
            "move", "details", "invoice", "bed", "round",
        ]
        .map { "/care/patients/parent/\($0)" } + [
            "/care/register?from=parent", "/patients/parent/new-message",
        ])
        .flatMap { [Question("GET", $0), Question("POST", $0)] }
        + ["draft", "consultation"].map { Question("POST", "/care/patients/parent/\($0)") }
        + ["/care/patients/parent/prevention", "/care/book?q=quentin"].map { Question("GET", $0) }

    /// Searches of compartments and of the system, each by GET and by POST.
    private static let wideSearches: [Question] = [
        ("/Patient/child/Condition", "_sort=recorded-date"), ("/Patient/child/*", "_count=100"),
        ("/Patient/child/*", "_summary=count"), ("/Patient/parent/Observation", "_count=1"),
        ("/Patient/parent/*", "_total=accurate"), ("/Practitioner/somebody/CareTeam", "_count=1"),
        ("", "_type=Condition,Observation&patient=child"), ("", "_id=parent,clinic"),
        ("", "_filter=_id+eq+parent+or+_id+eq+clinic"),
        ("", "_content=quentin"), ("", "_id=clinic&_revinclude=Patient:organization"),
    ].flatMap { (path: String, query: String) in
        var form = Question("POST", "/fhir\(path.replacing("/*", with: ""))/_search", body: query)
        form.type = "application/x-www-form-urlencoded"
        return [Question("GET", "/fhir\(path)?\(query)"), form]
    }

    private static let paths: [String] = [
        "/fhir/\(sugar)", "/fhir/Binary", "/fhir/Binary/parent-scan",
        "/fhir/Binary/_history", "/fhir/_history?_count=3",
        "/fhir/Binary/parent-scan/_history/1", "/fhir/AuditEvent?patient=parent",
        "/fhir/Subscription/{subscription}/$status",
        "/fhir/Subscription/{subscription}/$events",
        "/api/v1/proofs/\(sugar)", "/api/v1/proofs/\(sugar)?opening=true",
        "/api/v1/proofs/{record}",
        "/api/v1/erasures/scope?record=\(sugar)", "/api/v1/erasures/scope?subject=parent",
        "/api/v1/storage/places?record=\(sugar)", "/api/v1/storage/places?subject=parent",
        "/api/v1/consents?subject=parent", "/patients/parent/access-request",
        "/corrections/\(sugar)/amend",
        "/corrections/Observation/child-weight/move?q=leaf",
        "/patients", "/patients?q=leaf", "/patients?q=Q-1", "/patients?q=1985-11-02",
        "/patients/parent", "/patients/parent/timeline", "/patients/parent/consents",
        "/patients/parent/records/\(sugar)", "/patients/parent/records/\(sugar)/proof",
        "/patients/parent/records/DocumentReference/parent-letter/files/0",
        "/patients/parent/records/DocumentReference/parent-letter/files/0/proof",
        "/oauth/request?{application}", "/oauth/request?{application}&launch=parent",
        // Of somebody whom they may know of, two records are hidden, one of them deleted.
        "/patients/child", "/patients/child/timeline", "/patients/parent/timeline?part=newest",
        "/patients/child/records/\(Family.hiddenPart)",
        "/patients/child/records/\(Family.hiddenPart)/proof",
        "/patients/child/records/\(Family.deletedPart)",
        "/fhir/\(Family.deletedPart)", "/fhir/\(Family.deletedPart)/_history",
        "/fhir/\(Family.deletedPart)/_history/1",
    ]

    private static let silent: [Question] = telling.map { path, tells in
        var question = Question("GET", path)
        question.tells = tells
        return question
    }

    private static let telling: [(path: String, tells: Telling)] = [
        ("/patients/child/records/\(sugar)", .nurseLater),
        ("/patients/child/records/\(sugar)/proof", .nurseLater),
        ("/directory/CareTeam", .nurseLater), ("/directory/CareTeam/{team}", .nurseLater),
        (shares, .nurseLater), ("/home", .patient),
        ("/patients/parent/sharing", .patient), ("/patients/parent/access-log", .patient),
        ("/patients/parent/download", .patient), ("/api/v1/portal", .patient),
        ("/patients/parent/access", .patient), ("/patients/parent/access/list", .patient),
        ("/releases", .patient), ("/api/v1/releases", .patient), ("/api/v1/inbox", .patient),
        ("/api/v1/inbox/events?seconds=0", .patient), ("/inbox", .patient),
        ("/corrections/\(sugar)/request", .patient), ("/patients/parent/erasure", .patient),
    ]

    /// It takes another member.
    static let shares = "/api/v1/shares"

    private static var writes: [Question] {
        var search = Question("POST", "/fhir/Observation/_search", body: "subject=Patient/parent")
        search.type = "application/x-www-form-urlencoded"
        var looks = Question("POST", "/fhir/AuditEvent/_search", body: "patient=parent")
        looks.type = search.type
        var release = Question(
            "POST", "/api/v1/releases", body: #"{"record":"\#(sugar)","card":"{card}"}"#)
        release.tells = .nobody("whoever asks for a file learns nothing before others agree")
        var directory = Question("POST", "/directory/CareTeam/_search", body: "_count=5")
        directory.type = search.type
        directory.tells = .nurseLater
        // Who wants a second one gets it where the first one is hidden.
        var second = Question(
            "POST", "/fhir/Condition", [("if-none-exist", "code=86406008")],
            body: #"{"resourceType":"Condition","subject":{"reference":"Patient/child"}}"#)
        second.isByStatus = true
        let first = [("if-match", "W/\"1\"")]
        // A test that fails tells what the record says.
        let patches = ["/fhir/\(sugar)", "/fhir/Observation?_id=parent-sugar"].map { path in
            var patch = Question("PATCH", path, body: #"[{"op":"test","path":"/id","value":1}]"#)
            patch.type = "application/json-patch+json"
            return patch
        }
        let relayed = ["connections", "consents", "invitations"].map { name in
            let zeros = String(repeating: "0", count: 32)
            let acceptance = #"{"member":"\#(zeros)","invitation":"\#(zeros + zeros)","stamp":""}"#
            let path = "/api/v1/portal/parent/\(name)"
            var question =
                name == "invitations"
                ? Question("POST", path, body: acceptance) : Question("POST", path)
            question.tells = .patient
            return question
        }
        return patches + relayed + [
            search, looks, release, directory, second,
            Question(
                "PUT", "/fhir/Condition?patient=parent", [("if-match", "W/\"9\"")],
                body: #"{"resourceType":"Condition","subject":{"reference":"Patient/parent"}}"#),
            Question("DELETE", "/fhir/Observation?_id=parent-sugar", [("if-match", "W/\"9\"")]),
            Question("POST", "/patients/parent/access-request"),
            Question("POST", "/corrections/\(sugar)/error"),
            Question(
                "POST", "/api/v1/corrections",
                body: #"{"action":"error","record":"\#(sugar)","version":9,"reason":"x"}"#),
            Question("POST", "/api/v1/shares?subject=parent"),
            Question("POST", "/api/v1/shares?subject=child"),
            Question("POST", "/api/v1/consents", body: consent),
            Question("POST", "/api/v1/consents", body: consentToTeam),
            Question("POST", "/fhir/Subscription", body: subscription(to: "parent")),
            Question(
                "POST", "/oauth/request?{application}&launch=parent", body: #"{"answer":"deny"}"#),
            Question(
                "PUT", "/fhir/\(sugar)", first,
                body: #"{"resourceType":"Observation","id":"parent-sugar","status":"final","#
                    + #""code":{"text":"sugar"}}"#),
            Question("DELETE", "/fhir/Condition/parent-virus", first),
            Question("DELETE", "/fhir/\(sugar)"),
        ]
    }

    private static let consent = #"""
        {"resourceType":"Consent","status":"proposed","patient":{"reference":"Patient/parent"},
        "scope":{"coding":[{"system":"http://terminology.hl7.org/CodeSystem/consentscope",
        "code":"patient-privacy"}]},
        "category":[{"coding":[{"system":"http://loinc.org","code":"59284-0"}]}],
        "policyRule":{"coding":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode",
        "code":"OPTOUT"}]},"provision":{"type":"deny"}}
        """#

    /// Names who treats the hidden patient as whoever may see another one's records.
    private static let consentToTeam = #"""
        {"resourceType":"Consent","status":"proposed","patient":{"reference":"Patient/child"},
        "provision":{"type":"permit",
        "actor":[{"reference":{"reference":"CareTeam/parent-team"}}]}}
        """#

    /// A wish to be told what is written about a patient.
    static func subscription(to patient: String) -> String {
        let filter =
            "http://hl7.org/fhir/uv/subscriptions-backport/StructureDefinition/"
            + "backport-filter-criteria"
        return #"""
            {"resourceType":"Subscription","status":"requested","reason":"news",
            "criteria":"urn:cairn:topic:records","_criteria":{"extension":[
            {"url":"\#(filter)","valueString":"patient=Patient/\#(patient)"}]},
            "channel":{"type":"rest-hook","endpoint":"https://a.example/"}}
            """#
    }
}
