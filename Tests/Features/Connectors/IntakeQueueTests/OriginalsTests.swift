import AccessPolicy
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import Intake
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

/// Imported records are moved, erased and labelled. The steps share one network.
@Suite(.features) struct OriginalsTests {
    @Test func originalsAndLabelsFollowTheirRecords() async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { network in
            let stage = try await Misfiling(network[0])
            // Originals go only where records of all classes would.
            try await stage.ada.consent(about: "ada", toAll: network[1])
            try await noWriteLowersALabel(stage)
            try await oneOfTwoReportsMoves(stage, copiesAt: network[1])
            try await updatesMoveAsCorrectionsDo(stage, copiesAt: network[1])
            try await oneOfTwoReportsIsErased(stage)
            try await aRowGoesWithItsResult(stage)
            try await documentsMove(stage)
            try await submittedDocumentsFollowTheirEntries(stage)
            try await aRecordingGetsAnotherHeader(stage)
            try await aGenomeGetsAnotherFile(stage)
            try await otherFilesAreWithheld(stage)
            let gained = try await stage.ben.get("/fhir/_history?_count=200").text
            #expect(gained.contains("Potassium") && gained.contains("Drawn from [removed]"))
            for secret in ["Okafor", "A-470011", "Patient/ada", "ACC-", "VISIT-9", "Encounter/"] {
                #expect(!gained.contains(secret), "\(secret)")
            }
            try await aCorrectionFollowsItsMovedReport(stage)
            try await anErasureNamesWhatMayBeHers(stage)
        }
    }

    private func noWriteLowersALabel(_ stage: Misfiling) async throws {
        let doctor = stage.doctor
        let access = stage.member.node.access
        let result = try await stage.load(Misfiling.results("ACC-0").utf8).records.first(
            "Observation")
        let id = String(result.dropFirst("Observation/".count))
        let path = "/fhir/\(result)"
        let plain = try await doctor.get(path).json.setting(["meta": nil])
        _ = try await access.relabel(
            type: "Observation", id: id, as: Choice(names: ["r"]), by: doctor.caller)
        func body(_ meta: String) -> String {
            "{" + meta + String(decoding: plain.bytes.dropFirst(), as: UTF8.self)
        }
        func expectKept(_ reply: TestReply, _ write: Comment) async throws {
            #expect(reply.status < 300, "\(write): \(reply.text)")
            let read = try await doctor.get(path)
            #expect(read.header("cairn-sensitivity") == "r" && read.shows(#""code":"R""#), write)
        }
        let lower =
            #""meta":{"security":[{"code":"DECLASSIFYLABEL","#
            + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]},"#
        for meta in ["", #""meta":{"source":"urn:x"},"#, #""meta":{"versionId":"1"},"#, lower] {
            try await expectKept(doctor.put(path, json: body(meta)), "PUT \(meta)")
        }
        try await expectKept(doctor.put("/fhir/Observation?_id=\(id)", json: body("")), "by search")
        let patch = Array(#"[{"op":"remove","path":"/meta/security"}]"#.utf8)
        try await expectKept(
            doctor.send("PATCH", path, body: patch, type: "application/json-patch+json"), "PATCH")
        for type in ["transaction", "batch"] {
            let entry = #"{"resource":\#(body("")),"request":{"method":"PUT","url":"\#(result)"}}"#
            let bundle = #"{"resourceType":"Bundle","type":"\#(type)","entry":[\#(entry)]}"#
            try await expectKept(doctor.post("/fhir", json: bundle), "\(type)")
        }
        let later = Array(Misfiling.results("ACC-0", status: "C").utf8)
        try await expectKept(doctor.send("POST", "/api/v1/imports", body: later), "HL7")
        #expect(try await doctor.get(path).json.at("status") == "corrected")
        #expect(try await doctor.send("DELETE", path).status < 300)
        try await expectKept(doctor.put(path, json: body("")), "after a deletion")
        let parameters = #"{"resourceType":"Parameters"}"#
        #expect(try await doctor.post(path + "/$meta-delete", json: parameters).status >= 400)
        _ = try await access.relabel(after: nil, by: doctor.caller)
        try await expectKept(doctor.get(path), "renew")

        _ = try await access.relabel(type: "Observation", id: id, as: .none, by: doctor.caller)
        #expect(try await doctor.put(path, json: body("")).status == 200)
        #expect(try await doctor.get(path).header("cairn-sensitivity") ?? "" == "")
    }

    private func oneOfTwoReportsMoves(_ stage: Misfiling, copiesAt clinic: TestMember) async throws
    {
        let message = try await stage.load(Misfiling.results("ACC-1", "ACC-2").utf8)
        let report = try message.records.first("DiagnosticReport")
        try await stage.wait(until: clinic, has: true, [message.file])
        try await stage.move(report)
        #expect(try await stage.status(of: message.file) == [404, 404, 404])
        try await stage.wait(until: clinic, has: false, [message.file])
        let scope = try await stage.member.node.records.erasure.scope(.subject("ben"))
        #expect(scope.map(\.reference).contains(message.file))
        try await stage.move(report, to: "ada")
        #expect(try await stage.status(of: message.file) == [200, 200, 404])
        try await stage.move(report)
    }

    private func updatesMoveAsCorrectionsDo(_ stage: Misfiling, copiesAt clinic: TestMember)
        async throws
    {
        for isChecked in [true, false] {
            let message = try await stage.load(Misfiling.results("ACC-6\(isChecked)").utf8)
            let result = try message.records.first("Observation")
            let path = "/fhir/\(result)"
            try await stage.wait(until: clinic, has: true, [result, message.file])
            let bens = try await stage.doctor.get(path).text
                .replacing("Patient/ada", with: "Patient/ben")
            if isChecked {
                let refused = try await stage.doctor.put(path, json: bens)
                #expect(refused.status == 422, "\(refused.text)")
                #expect(refused.shows("identifier", "encounter", "note", "/api/v1/corrections"))
                var clean = JSONObject(
                    copying: try JSONDocument(parsing: Array(bens.utf8)).root,
                    without: ["identifier", "encounter", "note", "basedOn", "specimen"])
                // A number that Ada's version did not have is Ben's.
                let type = JSONObject.concept(
                    "http://terminology.hl7.org/CodeSystem/v2-0203", "ACSN")
                clean.add("identifier", [JSONObject(["type": type, "value": "NEW-1"])])
                let json = String(decoding: clean.bytes, as: UTF8.self)
                let moved = try await stage.doctor.put(path, json: json)
                #expect(moved.status == 200, "\(moved.text)")
            } else {
                // 0.5.0 checked nothing.
                _ = try await stage.member.node.records.update(
                    type: "Observation", id: String(result.dropFirst("Observation/".count)),
                    body: Array(bens.utf8), WriteRequest(caller: stage.doctor.caller, reader: nil))
                try await stage.ben.wait(path, for: "Drawn from [removed]")
                #expect(try await stage.status(of: result + "/_history/2") == [200, 404, 404])
            }
            try await stage.wait(until: clinic, has: false, [result, message.file])
            #expect(try await stage.ben.get(path).shows("NEW-1") == isChecked)
        }
    }

    private func aCorrectionFollowsItsMovedReport(_ stage: Misfiling) async throws {
        let message = try await stage.load(Misfiling.results("ACC-8").utf8)
        try await stage.move(try message.records.first("DiagnosticReport"))
        let correction = Misfiling.results("ACC-8", status: "C").replacing("|4.1|", with: "|6.9|")
        let reply = try await stage.doctor.send(
            "POST", "/api/v1/imports", body: Array(correction.utf8))
        let item = try #require(try reply.json.at("items.queue_id"), "\(reply.text)")
        #expect(reply.shows("was moved"))
        #expect(try await !stage.ada.get("/fhir/_history?_count=200").shows("6.9,"))
        let replay = try await stage.doctor.post(
            "/api/v1/intake/\(item)/replay", json: #"{"patient":"ben"}"#)
        #expect(replay.shows("stored"), "\(replay.text)")
        let result = try await stage.ben.get("/fhir/\(try message.records.first("Observation"))")
        #expect(result.shows("6.9", "corrected"), "\(result.text)")
    }

    private func oneOfTwoReportsIsErased(_ stage: Misfiling) async throws {
        let message = try await stage.load(Misfiling.results("ACC-3", "ACC-4").utf8)
        let result = try message.records.first("Observation")
        #expect(try await stage.erase(result) == [result, message.file])
        #expect(try await stage.doctor.get("/fhir/\(message.file)").status == 410)

        // 0.5.0 erased the record alone.
        let older = try await stage.load(Misfiling.results("ACC-5").utf8)
        try await stage.erase(try older.records.first("Observation"), alone: true)
        #expect(try await stage.status(of: older.file) == [404, 404, 404])
    }

    private func aRowGoesWithItsResult(_ stage: Misfiling) async throws {
        let row = try await stage.load(
            "mrn,date,weight_kg\nurn:oid:1.2.3|A-470011,2024-03-01,61\n".utf8)
        let result = try row.records.first("Observation")
        #expect(try await stage.erase(result) == [result, row.file, row.provenance])
    }

    private static func document(_ patient: String, problem: String) -> String {
        """
        <ClinicalDocument xmlns="urn:hl7-org:v3"
        xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance">
        <title>Note</title><effectiveTime value="202403011430+0100"/>
        <recordTarget><patientRole>\(patient)</patientRole></recordTarget>
        <component><structuredBody><component><section><title>Problems</title><text/><entry>
        <observation><templateId root="2.16.840.1.113883.10.20.22.4.4"/>
        <value xsi:type="CD" code="\(problem)" codeSystem="2.16.840.1.113883.6.96"/></observation>
        </entry></section></component></structuredBody></component></ClinicalDocument>
        """
    }

    /// The file that a DocumentReference names now.
    private func file(of document: String, _ stage: Misfiling) async throws -> String {
        try #require(try await stage.ben.get("/fhir/\(document)").json.at("content.attachment.url"))
    }

    private func documentsMove(_ stage: Misfiling) async throws {
        let ada = #"<id root="1.2.3" extension="A-470011"/>"#
        let named = try await stage.load(Self.document(ada, problem: "38341003").utf8)
        try await stage.move(try named.records.first("DocumentReference"))
        #expect(try await stage.status(of: named.file) == [404, 404, 404])
        #expect(try await stage.status(of: named.records.first("Condition")) == [200, 404, 200])

        // Staff chose the wrong patient for a document that does not name her.
        let text = Self.document(#"<id root="1.2.9" extension="77"/>"#, problem: "195967001")
        let chosen = try await stage.load(text.utf8, query: "?patient=ada")
        let document = try chosen.records.first("DocumentReference")
        try await stage.move(document)
        let copy = try await file(of: document, stage)
        #expect(try await stage.status(of: chosen.file) == [404, 404, 404])
        #expect(try await stage.status(of: copy) == [200, 404, 200])
        #expect(try await stage.ben.get("/fhir/\(copy)", headers: ["Accept": "*/*"]).text == text)
        let gone = try await stage.erase(try chosen.records.first("Condition"))
        #expect(gone.isSuperset(of: [chosen.file, copy]))
    }

    /// Provides a C-CDA document about Ada by MHD; gives its DocumentReference and its file.
    private func submit(_ number: Int, problem: String = "44054006", _ stage: Misfiling)
        async throws -> [String]
    {
        let text = Self.document(#"<id root="1.2.3" extension="A-470011"/>"#, problem: problem)
        let urls = (1...3).map { "urn:uuid:00000000-0000-4000-8000-0000000000\(number)\($0)" }
        let about = #""status":"current","subject":{"reference":"Patient/ada"}"#
        let members = [
            "List": """
            \(about),"mode":"working","entry":[{"item":{"reference":"\(urls[1])"}}],
            "identifier":[{"use":"usual","value":"urn:oid:2.999.3.\(number)"}],
            "code":{"coding":[{"code":"submissionset",
            "system":"https://profiles.ihe.net/ITI/MHD/CodeSystem/MHDlistTypes"}]}
            """,
            "DocumentReference": """
            \(about),"content":[{"attachment":{"contentType":"text/xml","url":"\(urls[2])"}}],
            "masterIdentifier":{"system":"urn:ietf:rfc:3986","value":"urn:oid:2.999.2.\(number)"}
            """,
            "Binary": #""contentType":"text/xml","data":"\#(Base64.encode(Array(text.utf8)))""#,
        ]
        let entries = zip(["List", "DocumentReference", "Binary"], urls).map { type, url in
            #"{"fullUrl":"\#(url)","request":{"method":"POST","url":"\#(type)"},"#
                + #""resource":{"resourceType":"\#(type)",\#(members[type] ?? "")}}"#
        }.joined(separator: ",")
        let reply = try await stage.doctor.post(
            "/fhir/mhd",
            json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#)
        try #require(reply.status == 200, "\(reply.text)")
        let stored = try await stage.doctor.find(
            "DocumentReference?identifier=urn:oid:2.999.2.\(number)")[0]
        return [
            "DocumentReference/\(stored.at("id") ?? "")", stored.at("content.attachment.url") ?? "",
        ]
    }

    /// The second document only repeats the problem that the first one brought.
    private func submittedDocumentsFollowTheirEntries(_ stage: Misfiling) async throws {
        let files = [try await submit(1, stage)[1], try await submit(2, stage)[1]]
        let id = try await stage.doctor.find("Condition?code=44054006")[0].at("id") ?? ""
        for file in files { #expect(try await stage.status(of: file) == [200, 200, 404]) }
        try await stage.move("Condition/\(id)")
        for file in files { #expect(try await stage.status(of: file) == [404, 404, 404]) }
        #expect(try await stage.erase("Condition/\(id)").isSuperset(of: files))

        let moved = try await submit(3, problem: "13645005", stage)
        try await stage.move(moved[0])
        #expect(try await stage.status(of: moved[1]) == [404, 404, 404])
        #expect(try await stage.ben.find("Condition?code=13645005").count == 1)
    }

    private func aRecordingGetsAnotherHeader(_ stage: Misfiling) async throws {
        let fields = [
            ("0", 8), ("A-470011 F 03-FEB-1980 Ada_Okafor", 80), ("Startdate X X X X", 80),
            ("03.03.24", 8), ("14.02.00", 8), ("512", 8), ("", 44), ("1", 8), ("1", 8), ("1", 4),
            ("EEG", 16), ("", 80), ("uV", 8), ("-100", 8), ("100", 8), ("-32768", 8), ("32767", 8),
            ("", 80), ("4", 8), ("", 32), ("SAMPLES!", 8),
        ]
        let text = fields.map { $0 + String(repeating: " ", count: $1 - $0.count) }.joined()
        let recording = try await stage.load(text.utf8, query: "?patient=ada")
        let document = try recording.records.first("DocumentReference")
        try await stage.move(document)
        #expect(try await stage.status(of: recording.file) == [404, 404, 404])
        let copy = try await file(of: document, stage)
        #expect(try await stage.status(of: copy) == [200, 404, 200])
        let served = try await stage.ben.get("/fhir/\(copy)", headers: ["Accept": "*/*"]).text
        #expect(served.hasPrefix("0       X X X X  ") && served.dropFirst(88) == text.dropFirst(88))
    }

    private func aGenomeGetsAnotherFile(_ stage: Misfiling) async throws {
        let text =
            "##fileformat=VCFv4.2\n##source=Okafor\n"
            + "#CHROM\tPOS\tID\tREF\tALT\tQUAL\tFILTER\tINFO\tFORMAT\tOkafor\n"
            + "1\t100\t.\tA\tG\t.\tPASS\t.\tGT\t0/1\n"
        let genome = try await stage.load(text.utf8, query: "?patient=ada")
        let document = try genome.records.first("DocumentReference")
        try await stage.move(document)
        #expect(try await stage.status(of: genome.file) == [404, 404, 404])
        let copy = try await file(of: document, stage)
        #expect(try await stage.status(of: copy) == [200, 404, 200])
        let lines = try await stage.ben.get("/fhir/\(copy)").text
        #expect(lines.contains("1\t100\t.\tA\tG") && !lines.contains("Okafor"), "\(lines)")
        let variants = try await stage.ben.get("/api/v1/patients/ben/variants")
        #expect(variants.shows(#""position":100"#, "heterozygous") && !variants.shows("Okafor"))
        #expect(try await !stage.ben.get("/fhir/\(document)/_history").shows("Okafor"))
        #expect(try await stage.erase(document).isSuperset(of: [genome.file, copy]))
    }

    private func otherFilesAreWithheld(_ stage: Misfiling) async throws {
        let pdf = Base64.encode(Array("%PDF- Ada Okafor".utf8))
        let note = Base64.encode(Array("Seen: Ada Okafor, well".utf8))
        let about = #","subject":{"reference":"Patient/ada"}"#
        let stored = #"{"contentType":"application/pdf","url":"Binary/ID"}"#
        let holders = [
            "DocumentReference": #","status":"current","content":[{"attachment":\#(stored)}]"#,
            "DiagnosticReport": #","status":"final","code":{"text":"t"},"presentedForm":["#
                + #"\#(stored),{"contentType":"application/pdf","data":"\#(pdf)"},"#
                + #"{"contentType":"text/plain","data":"\#(note)"}]"#,
        ]
        for (type, members) in holders {
            try await stage.member.put(
                "Binary", type, #","contentType":"application/pdf","data":"\#(pdf)""#)
            try await stage.member.put(type, "pdf", about + members.replacing("ID", with: type))
            #expect(try await stage.status(of: "Binary/\(type)") == [200, 200, 404])
            try await stage.move("\(type)/pdf")
            #expect(try await stage.status(of: "Binary/\(type)") == [404, 404, 404])
            for path in ["/fhir/Binary/\(type)", "/patients/ben/records/\(type)/pdf/files/0"] {
                #expect(
                    try await stage.ben.get(path).shows("is withheld", "add it again"), "\(path)")
            }
            #expect(try await !stage.ada.get("/fhir/Binary/\(type)").shows("withheld"))
        }
        let report = try await stage.ben.get("/fhir/DiagnosticReport/pdf")
        #expect(report.shows("Withheld when", Base64.encode(Array("Seen: [removed], well".utf8))))
        #expect(!report.shows(pdf))
    }

    private func anErasureNamesWhatMayBeHers(_ stage: Misfiling) async throws {
        func queue(_ patient: String) async throws -> String {
            let message = Misfiling.results("ACC-9")
                .replacing("A-470011^^^&1.2.3&ISO^MR||Okafor^Ada||19800203", with: patient)
                .replacing("Ada Okafor. Mrs Okafor", with: "a vein. She")
            let reply = try await stage.doctor.send(
                "POST", "/api/v1/imports", body: Array(message.utf8))
            return try #require(try reply.json.at("items.queue_id"), "\(reply.text)")
        }
        let hers = [
            try await queue("A-470011^^^&1.2.3&ISO^MR||Weiss^Tom||19500101"),
            try await queue("A-470011^^^&1.2.3&ISO^MR||Berg^Tim||19520303"),
        ]
        let other = try await queue("B-220033^^^&1.2.3&ISO^MR||Weiss^Tim||19510202")
        let (erasure, _) = try await stage.erase(query: "subject=ada")
        let path = "/api/v1/erasures/\(erasure)/outcome"
        let outcome = try await stage.member.administrator.get(path)
        for id in hers {
            #expect(outcome.shows("cairn erase Task/intake-\(id)"), "\(outcome.text)")
        }
        #expect(!outcome.shows(other) && !outcome.shows("Okafor"))
        try await stage.erase("Task/intake-\(hers[0])")
        let later = try await stage.member.administrator.get(path)
        #expect(!later.shows(hers[0]) && later.shows(hers[1]))
    }
}
