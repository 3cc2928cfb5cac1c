import Foundation
import Testing

@Suite("Questionnaires in a browser") struct QuestionnaireConsoleTests {
    @Test func questionsAppearAndRepeat() async throws {
        let bench = try await Bench.start("questionnaire")
        let items = """
            ,"status":"active","item":[{"linkId":"n","type":"decimal"},
            {"linkId":"why","type":"string","repeats":true,
            "enableWhen":[{"question":"n","operator":">","answerDecimal":2}]}]
            """
        for (type, more) in [("Patient", ""), ("Questionnaire", items)] {
            let body = Data(#"{"resourceType":"\#(type)","id":"1"\#(more)}"#.utf8)
            try #require(try await bench.client.send("PUT", "/fhir/\(type)/1", body).status == 201)
        }
        let browser = try await Browser.start(width: 390)
        let url = bench.server.url.replacing("127.0.0.1", with: "localhost")
        let link = try await bench.server.run(["link", "--wallet", bench.server.wallet]).stdout
        try await browser.open(url + "/" + link.drop { $0 != "#" }.filter { !$0.isWhitespace })
        try await browser.wait("location.pathname !== '/'")
        try await browser.open(url + "/care/patients/1/questionnaires/1")
        try await browser.run("document.getElementById('field-q-n').focus()")
        for (keys, isHidden) in [("1", true), ("0,5", false)] {
            try await browser.press(keys)
            try await browser.wait("document.querySelector('[data-when]').hidden === \(isHidden)")
        }
        try await browser.run("document.getElementById('field-q-why_1').value = 'stairs'")
        try await browser.run("document.querySelector('[data-add]').click()")
        try await browser.wait("document.activeElement.name === 'q-why_2'")
        try await browser.press("cold")
        #expect(try await browser.number("document.documentElement.scrollWidth") <= 390)
        for control in ["[name=source]", ".form button.first"] {
            try await browser.run("document.querySelector('\(control)').click()")
        }
        try await browser.wait("document.body.innerText.includes('stairs; cold')")
        try await browser.quit()
        #expect(try await bench.server.stop().exit == 0)
    }
}
