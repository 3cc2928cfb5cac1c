import ImagingParser

/// What a DICOMweb request brings: a line that is read as `Accept`, as `Content-Type` and as a
/// search key, then a multipart body.
enum DICOMwebEntry {
    /// The parts do not depend on the pieces in which the body arrives.
    static func run(_ bytes: [UInt8]) throws -> Bool {
        let line = bytes.prefix { $0 != 0x0a }
        let field = String(decoding: line, as: UTF8.self)
        let body = bytes.dropFirst(line.count + 1)
        for range in ParameterizedMediaType.accepted(field) {
            _ = range.includesParts(of: "image/jls")
        }
        for type in [ValueRepresentation.pn, .da, .tm, .dt, .ui, .is] {
            let match = try? AttributeMatch(
                .patientName, type, field, isFuzzy: bytes.count % 2 == 0)
            _ = match?.matches([String(decoding: body.prefix(64), as: UTF8.self)])
        }
        func parts(pieceBytes: Int) throws -> [MultipartReader.Part] {
            let boundary = ParameterizedMediaType(field)?.parameters["boundary"]
            var reader = try MultipartReader(boundary: boundary ?? "")
            let parts = try stride(from: 0, to: body.count, by: pieceBytes).flatMap {
                try reader.read(Array(body.dropFirst($0).prefix(pieceBytes)))
            }
            try reader.finish()
            return parts
        }
        let whole = try? parts(pieceBytes: body.count + 1)
        try expectSame("multipart body", try? parts(pieceBytes: 3), whole)
        return whole != nil
    }
}
