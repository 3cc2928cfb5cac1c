import FHIR

/// Bounds on the XML that is read, so that hostile input costs no more than honest input.
package enum XMLLimits {
    /// Longest document: the same as for JSON.
    package static let sizeBytesMax = JSONLimits.sizeBytesMax
    /// Deepest nesting of elements, narrative included: the same as for JSON.
    package static let depthMax = JSONLimits.depthMax
    /// Attributes of one element, namespace declarations included. libxml2 before 2.12 compares
    /// each with all the others.
    package static let attributesMax = 64
    /// Namespace declarations in scope. libxml2 before 2.12 searches them for each element.
    package static let namespacesMax = 128
    /// Characters of a name that an error repeats: more than any name in FHIR has.
    static let quotedNameMax = 64
}
