import Encodings
@testable import PKI
import Testing

@Suite("Secretbox")
struct SecretBoxKeyTests {
    private static let key = "1b27556473e985d462cd51197a9a46c76009549eac6474f206c4ee0844f68389"
    private static let nonce = "69696ee955b62b73cd62bda875fc73d68219e0036b7a0b37"

    private func bytes(_ hexadecimal: String) throws -> [UInt8] { try #require(Hexadecimal.decode(hexadecimal[...])) }

    @Test("seals as NaCl's own test")
    func known() throws {
        let key = try #require(SecretBoxKey(bytes(Self.key)))
        let plain = try bytes(
            "be075fc53c81f2d5cf141316ebeb0c7b5228c52a4c62cbd44b66849b64244ffc"
                + "e5ecbaaf33bd751a1ac728d45e6c61296cdc3c01233561f41db66cce314adb31"
                + "0e3be8250c46f06dceea3a7fa1348057e2f6556ad6b1318a024a838f21af1fde"
                + "048977eb48f59ffd4924ca1c60902e52f0a089bc76897040e082f937763848645e0705")
        let sealed = try bytes(
            Self.nonce + "f3ffc7703f9400e52a7dfb4b3d3305d9"
                + "8e993b9f48681273c29650ba32fc76ce48332ea7164d96a4476fb8c531a1186a"
                + "c0dfc17c98dce87b4da7f011ec48c97271d2c20f9b928fe2270d6fb863d51738"
                + "b48eeee314a7cc8ab932164548e526ae90224368517acfeabd6bb3732bc0e9da"
                + "99832b61ca01b6de56244a9e88d5f9b37973f622a43d14a6599b1f654cb45a74e355a5")
        #expect(try key.sealed(plain, nonce: bytes(Self.nonce)) == sealed)
        #expect(key.opened(sealed) == plain)
    }

    @Test("gives back every length, never encrypts alike, and refuses changed bytes and other keys")
    func roundTrips() throws {
        let key = try #require(SecretBoxKey(bytes(Self.key)))
        let other = try #require(SecretBoxKey([UInt8](repeating: 7, count: 32)))
        for count in [0, 1, 31, 32, 33, 63, 64, 65, 5_000] {
            let plain = [UInt8](repeating: 65, count: count)
            let sealed = key.sealed(plain)
            #expect(key.opened(sealed) == plain)
            #expect(key.sealed(plain) != sealed)
            #expect(other.opened(sealed) == nil)
            for place in [0, 24, sealed.count - 1] {
                var changed = sealed
                changed[place] ^= 1
                #expect(key.opened(changed) == nil)
            }
        }
        #expect(key.opened([UInt8](repeating: 0, count: 39)) == nil)
        #expect(SecretBoxKey([UInt8](repeating: 0, count: 31)) == nil)
    }
}
