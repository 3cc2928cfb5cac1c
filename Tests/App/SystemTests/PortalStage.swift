import Foundation
import Testing

/// A patient who logs in at the hospital as `Patient/h`, and is `Patient/c` at the clinic.
struct PortalStage {
    let network: Network
    let hospital, clinic: RunningServer
    let clinicID: String
    /// The patient's only wallet, and what it derives for the clinic.
    let wallet, person, key: String
    let patient, doctor, clinicDoctor: HTTPClient

    static let everything = "/fhir/Patient/h/$everything"

    /// The hospital's, by the name for which passkeys are made.
    var url: String { PersonKeyTests.named(hospital.url) }

    static func start() async throws -> PortalStage {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let wallet = network.folder.path + "/patient.wallet"
        let own = try await enrol("patient", wallet, at: hospital)
        let derived = try await json(hospital, ["portal", "key", "Clinic", "--wallet", wallet])
        let me = try await clinic.client().get("/api/v1/people/me").object
        let stage = PortalStage(
            network: network, hospital: hospital, clinic: clinic,
            clinicID: try #require(me["member"] as? String), wallet: wallet,
            person: try #require(derived["person"] as? String),
            key: try #require(derived["key"] as? String), patient: own.client,
            doctor: try await hospital.client(), clinicDoctor: try await clinic.client())
        #expect(stage.person != own.person)
        try await hospital.openAllCharts()
        try await put(stage.doctor, "Patient/h", demographics(own.person))
        try await put(stage.clinicDoctor, "Patient/c", demographics(stage.person))
        try await put(
            stage.clinicDoctor, "Practitioner/d",
            #""name":[{"text":"Dr. <i>Lindqvist"}],"identifier":[\#(identifier(me["id"]))]"#)
        let doctor = try await stage.doctor.get("/api/v1/people/me").object["id"]
        try await put(
            stage.doctor, "Practitioner/d",
            #""name":[{"text":"Dr. Solberg"}],"identifier":[\#(identifier(doctor))]"#)
        try await put(
            stage.clinicDoctor, "MedicationRequest/m",
            #""status":"active","intent":"order","subject":{"reference":"Patient/c"},"#
                + #""medicationCodeableConcept":{"text":"Metformin"}"#)
        try await stage.writeCondition(
            "Depression",
            #""meta":{"security":[{"system":"http://terminology.hl7.org/CodeSystem/v3-ActCode","#
                + #""code":"PSY"}]},"#)
        #expect(try await stage.clinicDoctor.get("/fhir/MedicationRequest/m").status == 200)
        return stage
    }

    private static func identifier(_ person: Any?) -> String {
        #"{"system":"urn:cairn:person","value":"\#(person as? String ?? "")"}"#
    }

    static func demographics(_ person: String) -> String {
        #""name":[{"family":"Castellanos","given":["Maren"]}],"birthDate":"1961-04-12","#
            + #""gender":"female","identifier":[\#(identifier(person)),{"value":"6104121234","#
            + #""system":"https://registry.example/person-number","type":{"coding":[{"#
            + #""system":"http://terminology.hl7.org/CodeSystem/v2-0203","code":"NI"}]}}]"#
    }

    static func put(_ client: HTTPClient, _ path: String, _ more: String) async throws {
        let parts = path.split(separator: "/")
        let body = #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])",\#(more)}"#
        let made = try await client.send("PUT", "/fhir/\(path)", Data(body.utf8))
        try #require([200, 201].contains(made.status), "\(made)")
    }

    private static func json(_ server: RunningServer, _ command: [String]) async throws
        -> [String: Any]
    {
        let result = try await server.run(command + ["--json"])
        let object = try? JSONSerialization.jsonObject(with: Data(result.stdout.utf8))
        return try #require(object as? [String: Any], "\(result)")
    }

    private static func enrol(_ role: String, _ wallet: String, at server: RunningServer)
        async throws -> (person: String, client: HTTPClient)
    {
        let made = try await json(server, ["wallet", "new", "--out", wallet])
        _ = try await json(server, ["person", "enrol", "--wallet-public", wallet, "--role", role])
        let token = try await server.run(["token", "--wallet", wallet]).stdout
        return (
            try #require(made["person"] as? String),
            HTTPClient(url: server.url, token: String(token.prefix { !$0.isNewline }))
        )
    }

    func enrol(_ role: String, at server: RunningServer) async throws -> HTTPClient {
        try await Self.enrol(role, "\(network.folder.path)/\(role).wallet", at: server).client
    }

    func enrolAtClinic() async throws {
        _ = try await Self.json(
            clinic, ["person", "enrol", "--person", person, "--key", key, "--role", "patient"])
    }

    /// Enrols a mother of twins at both members with one wallet; gives it and her client.
    func enrolGuardian() async throws -> (wallet: String, client: HTTPClient) {
        let wallet = network.folder.path + "/guardian.wallet"
        let (home, client) = try await Self.enrol("guardian", wallet, at: hospital)
        let out = network.folder.path + "/guardian-clinic.wallet"
        let derived = try await Self.json(
            hospital, ["portal", "key", "Clinic", "--wallet", wallet, "--out", out])
        _ = try await Self.json(
            clinic, ["person", "enrol", "--wallet-public", out, "--role", "guardian"])
        for name in ["Ida", "Uma"] {
            let patient = #"{"reference":"Patient/\#(name)"}"#
            for (staff, person) in [(doctor, home), (clinicDoctor, derived["person"] as? String)] {
                try await Self.name(twin: name, "Maria \(name)", by: staff)
                try await Self.put(
                    staff, "RelatedPerson/\(name)",
                    #""patient":\#(patient),"identifier":[\#(Self.identifier(person))],"#
                        + #""period":{"end":"2099-01-01"},"relationship":[{"coding":[{"system":"#
                        + #""http://terminology.hl7.org/CodeSystem/v3-RoleCode","code":"MTH"}]}]"#)
            }
            try await Self.put(
                clinicDoctor, "Condition/\(name)",
                #""subject":\#(patient),"code":{"text":"Croup of \#(name)"}"#)
        }
        return (wallet, client)
    }

    static func name(twin id: String, _ names: String, by staff: HTTPClient) async throws {
        let given = names.split(separator: " ").map(String.init)
        try await put(
            staff, "Patient/\(id)", #""name":[{"given":\#(given)}],"birthDate":"2020-02-02""#)
    }

    func writeCondition(_ name: String, _ more: String = "") async throws {
        try await Self.put(
            clinicDoctor, "Condition/\(name.count)",
            more + #""subject":{"reference":"Patient/c"},"code":{"text":"\#(name)"}"#)
    }

    /// Requests access to the clinic's records; gives the request's page.
    func request(by clinician: HTTPClient) async throws -> String {
        var path = ""
        try await Network.eventually("the request is taken") {
            let answer = try await clinician.send(
                "POST", "/patients/h/access-request?member=\(clinicID)")
            path = answer.headers["location"] ?? ""
            return (answer.status == 204, "\(answer)")
        }
        return path
    }

    /// Waits until a page has, or lacks, some words.
    func expect(
        _ client: HTTPClient, _ path: String, shows words: String..., lacks: String? = nil
    ) async throws {
        try await Network.eventually("\(path) shows \(words)", seconds: 30) {
            let answer = try await client.get(path)
            let text = answer.text
            let isRight = words.allSatisfy { text.contains($0) } && lacks.map(text.contains) != true
            return (answer.status == 200 && isRight, "\(answer.status) \(text.suffix(3_000))")
        }
    }

    /// Logs in by a link, and creates a passkey on a new device.
    func logIn(_ browser: Browser, at server: RunningServer, wallet: String? = nil) async throws {
        let link = try await server.run(["link"] + (wallet.map { ["--wallet", $0] } ?? []))
        try await browser.forget()
        try await browser.open(PersonKeyTests.named(link.stdout))
        try await browser.wait("document.querySelector('nav.pages')")
        try await PersonKeyTests.register("cairn person add-key", browser, server, with: wallet)
    }

    func open(
        _ browser: Browser, _ path: String, at server: RunningServer? = nil, click selector: String
    ) async throws {
        try await browser.open(PersonKeyTests.named((server ?? hospital).url) + path)
        try await browser.wait("document.querySelector('main[data-ready]')")
        try await browser.run("document.querySelector('\(selector)').click()")
    }

    /// Keeps pictures of a page at both widths, at neither of which it may overflow.
    func pictures(_ browser: Browser, _ path: String, _ name: String) async throws {
        try await browser.open(url + path)
        try await browser.run("document.querySelector('[data-connection] summary')?.click()")
        for width in [360, 1_600] {
            try await browser.become(width: width, isDark: false)
            #expect(
                try await browser.number("document.documentElement.scrollWidth") <= Double(width))
            try await browser.picture("portal-\(name)-\(width)", isWhole: true)
        }
    }
}
