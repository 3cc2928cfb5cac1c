import FHIR
import ImagingParser

/// A DICOM file: its structure, its JSON and its frames.
enum DICOMEntry {
    /// The system's libraries are not fuzzed: nothing is compressed, and all text is Latin-1.
    private struct Environment: DICOMEnvironment {
        let dictionary = DICOMDictionary(
            Array(
                """
                (0008,0005)\tCS\tSpecificCharacterSet
                (0008,1140)\tSQ\tReferencedImageSequence
                (0010,0010)\tPN\tPatientName
                (0028,0008)\tIS\tNumberOfFrames
                (0028,0010)\tUS\tRows
                (0028,0011)\tUS\tColumns
                (0028,0100)\tUS\tBitsAllocated
                (0028,0106)\txs\tSmallestImagePixelValue
                (7FE0,0010)\tpx\tPixelData
                """.utf8))

        func inflate(_ bytes: ArraySlice<UInt8>, limitBytes: Int) -> [UInt8]? { Array(bytes) }

        func decode(_ bytes: [UInt8], encoding: String) -> String? {
            String(String.UnicodeScalarView(bytes.map(Unicode.Scalar.init)))
        }
    }

    /// What is taken gives valid JSON, whose links are at the start of strings.
    static func run(_ bytes: [UInt8]) throws -> Bool {
        guard let file = try? DICOMFile(bytes, Environment()),
            let json = try? DICOMJSON(file, base64: { "\($0.count)" })
        else { return false }
        _ = try JSONDocument(parsing: json.bytes)
        for link in json.links {
            try expectSame("link", json.bytes[link - 1], UInt8(ascii: "\""))
            let path = json.bytes[link...].prefix { $0 != UInt8(ascii: "\"") }
            _ = file.bulkData(at: String(decoding: path, as: UTF8.self))
        }
        for frame in file.frames([1, file.frameCount]) ?? [] { _ = file.arranged(frame, as: file) }
        _ = (RejectionNote(file), file.restrictions, file.revision, file.content)
        _ = file.flattened(forFrame: 1)
        return (try? file.checkPixels()) != nil
    }
}
