import ClientKit
package import FHIRXML

extension FHIRXML: XMLConverter {
    package static func recognises(_ head: [UInt8]) -> Bool {
        resourceType(ofXML: SavedText.utf8(head, isWhole: false)) != nil
    }

    package static func json(_ xml: [UInt8]) throws -> [UInt8] { try json(fromXML: xml) }
}
