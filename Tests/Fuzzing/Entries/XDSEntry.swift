import ClinicalDocumentsParser
import DocumentExchangeParser
import FHIR
import FHIRXML

/// What an XDS.b request brings: a line that is its `Content-Type`, then a SOAP message.
enum XDSEntry {
    /// Objects are written again as well-formed XML, and times as FHIR has them.
    static func run(_ bytes: [UInt8]) throws -> Bool {
        let line = bytes.prefix { $0 != 0x0a }
        let type = String(decoding: line, as: UTF8.self)
        let body = bytes.dropFirst(line.count + 1)
        try values(in: type)
        guard SOAPMessage.takes(type),
            let message = try? SOAPMessage(Array(body), contentType: type),
            let request = try? message.request()
        else { return false }
        for document in request.all("Document") { _ = try? message.content(of: document) }
        // One input may hold both a query and objects, so that the parameters meet some.
        let parameters = try? request["AdhocQuery"].map(QueryParameters.init)
        let elements = request["SubmitObjectsRequest"]?["RegistryObjectList"]?.children ?? []
        for object in elements.map({ RegistryObject($0, classifiedBy: []) }) {
            _ = parameters?.admit(object)
            let slots = object.slots + object.classifications.flatMap(\.slots)
            try (slots.flatMap(\.values) + object.identifiers.values).forEach(values)
            let list = Markup("list", ["xmlns:rim": Namespace.rim], [object.markup])
            do { _ = try XMLTree(document: Array(list.xml.utf8)) } catch {
                throw BrokenPromise("an object is written as malformed XML: \(error)")
            }
        }
        return parameters != nil || !elements.isEmpty
    }

    private static func values(in text: String) throws {
        _ = HL7Values.identifier(text).map { OID.scheme($0.system) }
        _ = (OID.identifier(text), HL7Values.component(HL7Values.escaped(text), 1))
        guard let time = HL7Values.dateTime(text) else { return }
        try expectSame("a time", String(time.filter(\.isNumber).prefix(text.count)), text)
    }
}
