import CairnKit
import HL7v2
import SampleData

extension DemoResearch {
    /// A thyroid panel of the main patient, over the laboratory's interface: preliminary, final,
    /// and corrected. Then a culture with two organisms.
    func setUpHL7v2() async throws {
        guard let port = layout.connectorPorts?.mllp else { return }
        try await layout.step("hl7v2-result") {
            let client = try layout.client(.hospital)
            let id = SampleStory.patientID(.main, at: .hospital)
            let patient = try await client.get("/fhir/Patient/\(id)")
            let number = patient?.items("identifier").first
            let name = patient?.items("name").first
            func text(_ value: JSONView?) -> String { value?.string ?? "" }
            func stamp(_ time: String) -> String { time.filter(\.isNumber) }
            let identity =
                "PID|1||\(text(number?["value"]))^^^&\(text(number?["system"]))&URI^MR||"
                + "\(text(name?["family"]))^\(text(name?.items("given").first))||"
                + "\(stamp(text(patient?["birthDate"])))|F"
            let drawn = stamp(time(hours: -5)) + "+0000"
            let versions = [(-4, "P", "8.5"), (-3, "F", "8.5"), (-2, "C", "5.8")]
            for (hours, status, value) in versions {
                let reported = stamp(time(hours: .init(hours))) + "+0000"
                let segments = [
                    "MSH|^~\\&|LIS|Laboratory|CAIRN||\(reported)||ORU^R01^ORU_R01|"
                        + "70412\(status)|P|2.5.1",
                    identity,
                    "OBR|1||L70412^LIS|24348-5^Thyroid panel^LN|||\(drawn)"
                        + "|||||||||||||||\(reported)||CH|\(status)",
                    "OBX|1|NM|3016-3^Thyrotropin (TSH)^LN||\(value)|m[IU]/L^mIU/L^UCUM|0.4-4.0|H"
                        + "|||\(status)",
                    "OBX|2|NM|3024-7^Free thyroxine (T4)^LN||1.1|ng/dL^^UCUM|0.8-1.8|N|||F",
                    "NTE|1||Raised TSH with normal free T4. Repeat in three months.",
                ]
                try await send(segments, to: port)
            }
            let reported = stamp(time(hours: -1)) + "+0000"
            let culture = "630-4^Urine culture^LN"
            try await send(
                [
                    "MSH|^~\\&|LIS|Laboratory|CAIRN||\(reported)||ORU^R01^ORU_R01|70413|P|2.5.1",
                    identity,
                    "OBR|1||L70413^LIS|\(culture)|||\(stamp(time(hours: -50)))+0000"
                        + "|||||||||||||||\(reported)||MB|F",
                    "OBX|1|CWE|\(culture)|1|112283007^Escherichia coli^SCT|||A|||F",
                    "OBX|2|CWE|\(culture)|2|78065002^Enterococcus faecalis^SCT|||A|||F",
                    "OBX|3|SN|28-1^Ampicillin MIC^LN|1|>=^32|ug/mL^^UCUM||R|||F",
                    "OBX|4|SN|28-1^Ampicillin MIC^LN|2|<=^2|ug/mL^^UCUM||S|||F",
                ], to: port)
        }
    }

    private func send(_ segments: [String], to port: Int) async throws {
        let code = try await MLLPClient.with(("127.0.0.1", port)) {
            try await $0.send(Array(segments.map { $0 + "\r" }.joined().utf8))
        }
        guard code == "AA" else {
            throw CommandFailure(
                .server, "cannot-start", "the laboratory's message got \(code)",
                hint: "see \(layout.log(.hospital))")
        }
    }
}
