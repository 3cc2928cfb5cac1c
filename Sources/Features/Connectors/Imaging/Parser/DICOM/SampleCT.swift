/// A chest CT of a geometric phantom with one lung nodule, for the demo, benchmarks and tests.
package struct SampleCT: Sendable {
    /// StudyInstanceUID. Series and instances extend it.
    package let study: String
    package let slices: Int
    /// What all slices have in common. Callers add the patient.
    package var attributes = DICOMWriter()
    private let size: Int

    private static let sopClass = "1.2.840.10008.5.1.4.1.1.2"
    /// The field of view and the length of the scan, in millimetres.
    private static let field = 360.0
    private static let length = 240.0

    /// - Parameter size: rows and columns.
    package init(study: String, slices: Int, size: Int) {
        self.study = study
        self.slices = slices
        self.size = size
        func short(_ number: Double) -> String { String("\(number)".prefix(8)) }
        let spacing = short(Self.field / Double(size))
        let all: [(DICOMTag, ValueRepresentation, String)] = [
            (.characterSet, .cs, "ISO_IR 192"), (0x0008_0008, .cs, #"ORIGINAL\PRIMARY\AXIAL"#),
            (.modality, .cs, "CT"), (0x0008_0070, .lo, "Cairn sample data"),
            (.studyDescription, .lo, "CT chest"), (.seriesDescription, .lo, "Axial"),
            (0x0018_0015, .cs, "CHEST"), (0x0018_0050, .ds, short(Self.length / Double(slices))),
            (.study, .ui, study), (.series, .ui, series), (.seriesNumber, .is, "1"),
            (0x0020_0037, .ds, #"1\0\0\0\1\0"#), (0x0020_0052, .ui, study + ".2"),
            (.samplesPerPixel, .us, "1"), (.photometricInterpretation, .cs, "MONOCHROME2"),
            (.rows, .us, "\(size)"), (.columns, .us, "\(size)"),
            (0x0028_0030, .ds, "\(spacing)\\\(spacing)"), (.bitsAllocated, .us, "16"),
            (0x0028_0101, .us, "12"), (0x0028_0102, .us, "11"), (.pixelRepresentation, .us, "0"),
            (.windowCenter, .ds, "-400"), (.windowWidth, .ds, "1600"), (0x0028_1052, .ds, "-1024"),
            (0x0028_1053, .ds, "1"),
        ]
        for (tag, type, text) in all { attributes.set(tag, type, text) }
    }

    /// SeriesInstanceUID.
    package var series: String { study + ".1" }

    /// The file of a slice. Numbers count from 1, at the top of the chest.
    ///
    /// - Parameter pixels: those of another slice, to save the time of computing them.
    package func file(_ number: Int, pixels: [UInt8]? = nil) -> [UInt8] {
        var writer = attributes
        let position = -Self.length * Double(number) / Double(slices)
        writer.set(.instanceNumber, .is, "\(number)")
        writer.set(0x0020_0032, .ds, #"-180\-180\\#("\(position)".prefix(8))"#)
        writer.set(.pixelData, .ow, bytes: pixels ?? self.pixels(number))
        return writer.file(sopClass: Self.sopClass, instance: "\(series).\(number)")
    }

    /// The stored values of a slice, with noise.
    package func pixels(_ number: Int) -> [UInt8] {
        let shapes = Self.shapes(depth: Double(number) / Double(slices))
        var noise = UInt32(truncatingIfNeeded: number)
        var bytes: [UInt8] = []
        for row in 0..<size {
            var line = [Int](repeating: -1_000, count: size)
            let half = Double(size) / 2
            for shape in shapes {
                let down = (Double(row) / half - 1 - shape.y) / shape.height
                guard abs(down) < 1 else { continue }
                let reach = shape.width * (1 - down * down).squareRoot()
                for column in Int((shape.x - reach + 1) * half)..<Int((shape.x + reach + 1) * half)
                {
                    line[column] = shape.units
                }
            }
            for units in line {
                noise = noise &* 1_664_525 &+ 1_013_904_223
                let stored = units + 1_008 + Int(noise >> 27)
                bytes.append(UInt8(truncatingIfNeeded: stored))
                bytes.append(UInt8(stored >> 8))
            }
        }
        return bytes
    }

    /// An ellipse in a field from -1 to 1, with its Hounsfield units.
    private typealias Shape = (x: Double, y: Double, width: Double, height: Double, units: Int)

    /// Later shapes cover earlier ones.
    private static func shapes(depth: Double) -> [Shape] {
        func extent(around middle: Double, _ reach: Double) -> Double {
            let distance = (depth - middle) / reach
            return max(1 - distance * distance, 1e-9).squareRoot()
        }
        let lung = extent(around: 0.6, 0.62)
        let heart = extent(around: 0.72, 0.32)
        var shapes: [Shape] = [(0, 0, 0.92, 0.66, -100), (0, 0, 0.86, 0.6, 45)]
        for side in [-1.0, 1] {
            shapes.append((side * 0.39, 0, 0.33 * lung, 0.47 * lung, -840))
            for (x, y) in [(0.5, -0.44), (0.74, -0.18), (0.75, 0.18), (0.52, 0.45)] {
                shapes.append((side * x, y, 0.035, 0.03, 650))
            }
            for (x, y) in [(-0.1, 0.05), (0.1, 0.2), (0.14, -0.1), (-0.02, 0.3), (0.02, -0.28)] {
                shapes.append(
                    (side * (0.39 + x * lung), y * lung * (0.6 + depth / 2), 0.012, 0.012, 20))
            }
        }
        let nodule = 0.04 * extent(around: 0.5, 0.06)
        return shapes + [
            (0.08, -0.14, 0.3 * heart, 0.26 * heart, 55), (0.12, 0.2, 0.075, 0.075, 60),
            (0, 0.02, depth < 0.4 ? 0.05 : 0, 0.05, -980), (0, -0.53, 0.08, 0.035, 450),
            (0, 0.36, 0.11, 0.1, 700), (0, 0.36, 0.09, 0.08, 250), (0, 0.52, 0.025, 0.07, 650),
            (-0.56, 0.08, nodule, nodule, 35),
        ]
    }
}
