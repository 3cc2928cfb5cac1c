import FHIR
import FHIRAPI
import Testing

@Suite(.sharedServer) struct InlineTerminologyTests {
    @Test func aResourceInTheRequestCountsForThatRequestAlone() async throws {
        let server = try SharedServer.server
        func system(_ code: String) -> String {
            #"{"resourceType":"CodeSystem","id":"c","url":"urn:c","status":"active","#
                + #""content":"complete","concept":[{"code":"\#(code)"}]}"#
        }
        try await server.store([
            system("stored"),
            #"{"resourceType":"ValueSet","id":"v","status":"active","#
                + #""compose":{"include":[{"system":"urn:c"}]}}"#,
        ])
        let sent =
            #"{"resourceType":"Parameters","#
            + #""parameter":[{"name":"tx-resource","resource":\#(system("sent"))}]}"#
        for (body, code) in [(sent, "sent"), (nil, "stored")] {
            let expansion = try await server.invoke("ValueSet/v/$expand", body)["expansion"]
            #expect(expansion?.items("contains").map { $0["code"]?.string } == [code])
        }
    }
}
