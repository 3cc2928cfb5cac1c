import FHIR
import Foundation
import HL7v2Parser
import Testing

/// Documents that senders cut into pieces.
@Suite struct HL7DocumentPieceTests {
    private static let pdf = "%PDF-1.4 one two three four five %%EOF"
    private static let head = "^AP^PDF^Base64^"

    private static func encoded(_ text: some StringProtocol) -> String {
        Data(text.utf8).base64EncodedString()
    }

    /// The documents of a report with these segments.
    private func documents(_ segments: [String]) throws -> [String] {
        let text = Messages.text(
            "ORU^R01", Messages.patient, "OBR|1||F1|P", segments.joined(separator: "\r"))
        let report = try Messages.map(text).resources("DiagnosticReport")[0]
        return (report["presentedForm"]?.items ?? []).map {
            String(decoding: Data(base64Encoded: $0.text("data") ?? "") ?? Data(), as: UTF8.self)
        }
    }

    private func results(_ values: [String]) -> [String] {
        values.enumerated().map { "OBX|\($0 + 1)|ED|DOC^Report|\($0 + 7)|\($1)||||||F" }
    }

    @Test func piecesAreJoined() throws {
        let whole = Self.encoded(Self.pdf)
        let cut = [whole.prefix(17), whole.dropFirst(17).prefix(17), whole.dropFirst(34)].map(
            String.init)
        let padded = [Self.pdf.prefix(10), Self.pdf.dropFirst(10)].map(Self.encoded)
        for segments in [
            results(cut.map { Self.head + $0 }), results(padded.map { Self.head + $0 }),
            results([Self.head + cut[0], "^^^^" + cut[1], cut[2]]),
            results([cut.map { Self.head + $0 }.joined(separator: "~")]),
            ["OBX|1|ED|DOC||" + Self.head + cut[0], "ADD|" + cut[1], "ADD|\(cut[2])||||||F"],
        ] {
            #expect(try documents(segments) == [Self.pdf], "\(segments)")
        }
        #expect(throws: HL7Error.self) { try documents(results([Self.head + cut[0], cut[2]])) }
    }

    @Test func wholeDocumentsStayApart() throws {
        let texts = [Self.pdf, "%PDF-1.4 one other", "%PDF-1.7 third"]
        #expect(try documents(results(texts.map { Self.head + Self.encoded($0) })) == texts)
        for letters in [
            ["<p>One</p>", "Dear Dr. Lind"], ["<html>One</html>", "<html>Another</html>"],
        ] {
            let segments = letters.enumerated().map {
                "OBX|\($0 + 1)|ED|DOC|\($0 + 1)|^TEXT^HTML^Base64^\(Self.encoded($1))||||||F"
            }
            #expect(try documents(segments) == letters)
        }
        let html = "^TEXT^HTML^Base64^" + Self.encoded("<p>")
        #expect(
            try documents(results([Self.head + Self.encoded(Self.pdf), html])) == [Self.pdf, "<p>"])
    }

    @Test func aLetterInPiecesIsOneAttachmentOfItsFormat() throws {
        let whole = Self.encoded(Self.pdf)
        let pieces = results([whole.prefix(20), whole.dropFirst(20)].map { "^AP^^Base64^" + $0 })
        let text = Messages.text("MDM^T02", Messages.patient, "TXA|1|DS", pieces[0], pieces[1])
        let content = try Messages.map(text).resources("DocumentReference")[0]["content"]?.items
        #expect(content?.map { $0.text("attachment.data") } == [whole])
        #expect(content?.first?.text("attachment.contentType") == "application/pdf")
    }
}
