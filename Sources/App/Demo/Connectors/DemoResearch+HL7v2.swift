import CairnClient
import FHIR
import FHIRAPI
import SampleData

extension DemoResearch {
    /// A thyroid panel of the main patient, as the hospital's laboratory system sends it.
    func setUpHL7v2() async throws {
        try await layout.step("hl7v2-result") {
            let client = try layout.client(.hospital)
            let id = SampleStory.patientID(.main, at: .hospital)
            let patient = try await client.get("/fhir/Patient/\(id)")
            let (number, name) = (patient?.items("identifier").first, patient?.items("name").first)
            func text(_ value: JSONView?) -> String { value?.string ?? "" }
            func stamp(_ time: String) -> String { time.filter(\.isNumber) }
            let (drawn, reported) = (
                stamp(time(hours: -5)) + "+0000", stamp(time(hours: -2)) + "+0000"
            )
            let segments = [
                "MSH|^~\\&|LIS|Laboratory|CAIRN||\(reported)||ORU^R01^ORU_R01|70412|P|2.5.1",
                "PID|1||\(text(number?["value"]))^^^&\(text(number?["system"]))&URI^MR||"
                    + "\(text(name?["family"]))^\(text(name?.items("given").first))||"
                    + "\(stamp(text(patient?["birthDate"])))|F",
                "OBR|1||L70412^LIS|24348-5^Thyroid panel^LN|||\(drawn)"
                    + "|||||||||||||||\(reported)||CH|F",
                "OBX|1|NM|3016-3^Thyrotropin (TSH)^LN||5.8|m[IU]/L^mIU/L^UCUM|0.4-4.0|H|||F",
                "OBX|2|NM|3024-7^Free thyroxine (T4)^LN||1.1|ng/dL^^UCUM|0.8-1.8|N|||F",
                "NTE|1||Raised TSH with normal free T4. Repeat in three months.",
            ]
            try await client.send(
                .post, "/api/v1/imports", segments.map { $0 + "\r" }.joined().utf8,
                as: "x-application/hl7-v2+er7")
        }
    }
}
