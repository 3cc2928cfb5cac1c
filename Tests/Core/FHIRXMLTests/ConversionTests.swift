import FHIR
import FHIRXML
import Testing

struct ConversionTests {
    private static let open = #"<Patient xmlns="http://hl7.org/fhir">"#
    private static let div = #"<div xmlns="http://www.w3.org/1999/xhtml">"#

    private static func patient(_ content: String) -> String { open + content + "</Patient>" }

    private func json(_ bytes: [UInt8], charset: String? = nil) throws -> String {
        String(decoding: try FHIRXML.json(fromXML: bytes, charset: charset), as: UTF8.self)
    }

    private func xml(_ members: String) throws -> String {
        let root = try JSONDocument(parsing: #"{"resourceType":"Patient",\#(members)}"#).root
        let text = String(decoding: try FHIRXML.xml(fromJSON: root), as: UTF8.self)
        return String(text.trimmingPrefix(#"<?xml version="1.0" encoding="UTF-8"?>"#))
    }

    private static let pairs: [(String, String)] = [
        (#"<id value="a"/><active value="true"/>"#, #""id":"a","active":true"#),
        (
            #"<name id="n"><given value="A"/><given id="g"/></name>"#,
            #""name":[{"id":"n","given":["A",null],"_given":[null,{"id":"g"}]}]"#
        ),
        (
            #"<gender><extension url="u"><valueDecimal value="1.50e-3"/></extension></gender>"#,
            #""_gender":{"extension":[{"url":"u","valueDecimal":1.50e-3}]}"#
        ),
        (
            #"<name><text value="&amp;#38; &lt;&quot;'&#10;&#13;&#9;é😀"/></name>"#,
            #""name":[{"text":"&#38; <\"'\n\r\té😀"}]"#
        ),
        (
            #"<contained><Basic xmlns="http://hl7.org/fhir"><id value="b"/></Basic></contained>"#,
            #""contained":[{"resourceType":"Basic","id":"b"}]"#
        ),
        (
            #"<text>\#(div) a &amp; <b xml:lang="de">b</b><br/></div></text>"#,
            #""text":{"div":"<div xmlns=\"http://www.w3.org/1999/xhtml\"> a &amp; "#
                + #"<b xml:lang=\"de\">b</b><br/></div>"}"#
        ),
    ]

    @Test(arguments: pairs)
    func bothDirectionsAreExact(content: String, members: String) throws {
        let converted = try json(Array(Self.patient(content).utf8))
        #expect(converted == #"{"resourceType":"Patient",\#(members)}"#)
        #expect(try xml(members) == Self.patient(content))
    }

    private static let written: [(String, String)] = [
        (#""gender":"male","id":"a""#, #"<id value="a"/><gender value="male"/>"#),
        (#""gender":"\u0001\uffff""#, "<gender value=\"\u{FFFD}\u{FFFD}\"/>"),
        (#""text":{"div":"<div>a</div>"}"#, "<text>\(div)a</div></text>"),
        (#""text":{"div":"<div>a</text>"}"#, "<text>\(div)&lt;div&gt;a&lt;/text&gt;</div></text>"),
    ]

    @Test(arguments: written)
    func outputIsOrderedAndWellFormed(members: String, content: String) throws {
        #expect(try xml(members) == Self.patient(content))
    }

    @Test(arguments: [#""colour":"red""#, #""gender":{}"#, #""name":["a"]"#, #""contained":[{}]"#])
    func jsonThatIsNotFHIRIsRefused(members: String) {
        #expect(throws: XMLError.self) { try xml(members) }
    }

    @Test func filesAreReadAsPeopleSaveThem() throws {
        let body = Self.patient(#"<name><family value="Öz’"/></name>"#)
        func declared(_ name: String) -> String { "<?xml version='1.0' encoding='\(name)'?>\r\n" }
        func western(_ text: String) -> [UInt8] {
            text.unicodeScalars.map { $0 == "’" ? 0x92 : UInt8($0.value) }
        }
        func utf16(_ text: String, shifts: [UInt16]) -> [UInt8] {
            text.utf16.flatMap { unit in shifts.map { UInt8(truncatingIfNeeded: unit >> $0) } }
        }
        let prefixed = """
            \r\n<?xml version="1.0"?>\r\n<?xml-stylesheet href="a.xsl"?><!-- "one -->\r
            <f:Patient xmlns:f="http://hl7.org/fhir" s:schemaLocation="a b"\r
              xmlns:s="http://www.w3.org/2001/XMLSchema-instance">\r
            \t<f:name><!-- two --><f:family value='&#xD6;z&#8217;'></f:family></f:name>\r
            </f:Patient>\r\n<!-- three -->
            """
        let files: [[UInt8]] = [
            Array(prefixed.utf8), Array(("\u{FEFF}" + declared("UTF-8") + body).utf8),
            Array((declared("utf-16") + body).utf8), western(declared("ISO-8859-1") + body),
            utf16("\u{FEFF}" + declared("UTF-8") + body, shifts: [0, 8]),
            utf16("\u{FEFF}" + body, shifts: [8, 0]), utf16(body, shifts: [0, 8]),
        ]
        let expected = #"{"resourceType":"Patient","name":[{"family":"Öz’"}]}"#
        for file in files { #expect(try json(file) == expected) }
        #expect(try json(western(body), charset: "windows-1252") == expected)
        let error = #expect(throws: XMLError.self) { try json(western(body)) }
        #expect(error?.reason.contains("UTF-8") == true)
    }

    @Test func aNarrativeLosesPrefixesCommentsAndCDATA() throws {
        let content = """
            <text xmlns:h="http://www.w3.org/1999/xhtml"><h:div><!-- a --><h:p><![CDATA[1<2]]>\
            </h:p></h:div></text>
            """
        let root = try JSONDocument(parsing: try json(Array(Self.patient(content).utf8))).root
        #expect(root["text"]?["div"]?.string == Self.div + "<p>1&lt;2</p></div>")
    }

    @Test func anAttachmentMayPassTenMegabytes() throws {
        let data = String(repeating: "QUJD", count: 2_600_000)
        let file = Array(Self.patient("<photo><data value=\"\(data)\"/></photo>").utf8)
        let expected = #"{"resourceType":"Patient","photo":[{"data":"\#(data)"}]}"#
        let isKept = try json(file) == expected
        #expect(isKept)
    }

    private static let refused: [(String, String)] = [
        (" ", "the text is empty"), ("{}", "line 1: the text is JSON"),
        ("<Patient/>", "must be in the namespace"), ("<html/>", "not a FHIR R4 resource type"),
        ("<?xml version='1.0' encoding='EBCDIC'?><a/>", "`ebcdic` is not supported"),
        ("\n<!DOCTYPE a [<!ENTITY e SYSTEM 'secret'>]>" + patient("&e;"), "line 2: a DOCTYPE"),
        ("<!DOCTYPE a SYSTEM 'secret'>" + patient(""), "a DOCTYPE"),
        ("<!-- -- --><!DOCTYPE a [<!ENTITY e 'secret'>]>" + patient(""), "contains `--`"),
        (patient("<id value='&secret;'/>"), "undefined entity"),
        (patient("<id value='secret & co'/>"), "write `&` as `&amp;`"),
        (patient("<id value=secret/>"), "straight quotes"),
        (patient("\r\n<name>\r\n</nam>"), "line 3: expected the end tag of `name`"),
        (open + "<name>", "ends inside `name`"), (patient("") + "<a/>", "one root element"),
        (patient("<x:id/>"), "prefix is not declared"), (patient("\0"), "zero byte"),
        (patient("\n\n<colour/>"), "line 3: Patient has no element `colour`"),
        (patient("<id is='secret'/>"), "`id` has no attribute `is`"),
        (patient("<name><id value='a'/></name>"), "must be an attribute"),
        (patient("<gender>secret</gender>"), "must not contain text"),
        (patient("<gender/>"), "`gender` is empty"), (patient("<contained/>"), "a resource"),
        (patient("<contained><Basic/><Basic/></contained>"), "only one resource"),
        (patient("<id value='a'/><id value='b'/>"), "must not be repeated"),
        (patient("<active value='secret'/>"), "expected true or false"),
        (patient("<multipleBirthInteger value='1,\"secret\":2'/>"), "expected a number"),
        (patient("<text><div>secret</div></text>"), "must be XHTML"),
        (open + String(repeating: "<extension>", count: 10_000), "deeper than 100"),
        (patient("<id" + (0..<99).map { " a\($0)='>'" }.joined() + "/>"), "64 attributes"),
        (
            open + String(repeating: "<extension xmlns:a='a:a' xmlns:b='b:b'>", count: 70),
            "128 namespaces"
        ),
    ]

    @Test func errorsNameLineAndCauseButNoValue() {
        for (text, cause) in Self.refused {
            let error = #expect(throws: XMLError.self, "\(cause)") { try json(Array(text.utf8)) }
            let message = error?.description ?? ""
            #expect(message.contains(cause) && !message.contains("secret"), "\(cause): \(message)")
        }
    }

    @Test func aTreeJoinsTextAndPrefersAttributesWithoutANamespace() throws {
        let text = "<a xmlns='u' xmlns:p='v' p:b='1' b='2' p:c='3'>x&amp;<!-- -->y\n<d/><d/></a>"
        let tree = try XMLTree(parsing: Array(text.utf8))
        #expect(tree.attributes == ["b": "2", "c": "3"] && tree.namespace == "u")
        #expect(tree.content.count == 3 && tree.text == "x&y\n")
        #expect(tree.all("d").map(\.line) == [2, 2])
    }

    @Test func aTreeGivesAttributesTextAndResources() throws {
        let text = "<case name='a&amp;b'><path>x <![CDATA[<]]> y</path>\(Self.patient(""))</case>"
        let tree = try XMLTree(parsing: Array(text.utf8))
        #expect(tree.attributes == ["name": "a&b"] && tree["path"]?.text == "x < y")
        #expect(try tree["Patient"]?.json() == Array(#"{"resourceType":"Patient"}"#.utf8))
        #expect(throws: XMLError.self) { try tree.json() }
    }
}
