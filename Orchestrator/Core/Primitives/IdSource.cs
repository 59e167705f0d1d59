using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orchestrator.Core.Primitives;

/// <summary>Generates object IDs: 25 characters of <c>[0-9a-z]</c>, about 129 random bits.</summary>
/// <remarks>Injected wherever a transaction is built. The ID is then stored in the transaction.</remarks>
public sealed class IdSource(Action<Span<byte>> fill)
{
    public const int Length = 25;
    private const int RandomBytes = 17;
    private const ulong TenDigits = 3_656_158_440_062_976; // 36 to the power of 10
    private const string Digits = "0123456789abcdefghijklmnopqrstuvwxyz";

    public static IdSource Secure { get; } = new(bytes => RandomNumberGenerator.Fill(bytes));

    public string Next()
    {
        Span<byte> bytes = stackalloc byte[RandomBytes];
        fill(bytes);
        bytes[0] |= 0x80; // keeps the length constant
        return ToBase36(bytes, Length + 2)[2..];
    }

    public void Fill(Span<byte> bytes) => fill(bytes);

    public UInt128 NextNumber()
    {
        Span<byte> bytes = stackalloc byte[16];
        fill(bytes);
        return BinaryPrimitives.ReadUInt128LittleEndian(bytes);
    }

    /// <summary>Whether the text is base 36 of that length, by default an ID.</summary>
    public static bool IsValid(string text, int length = Length) =>
        text.Length == length && text.All(c => char.IsAsciiDigit(c) || char.IsAsciiLetterLower(c));

    /// <summary>Big-endian bytes as base 36, padded with zeros on the left.</summary>
    public static string ToBase36(ReadOnlySpan<byte> bytes, int length)
    {
        var number = bytes.ToArray();
        var text = new char[length];
        for (var end = length; end > 0;)
        {
            // Each long division yields ten digits.
            var remainder = 0UL;
            foreach (ref var part in number.AsSpan())
            {
                remainder = (remainder << 8) | part;
                part = (byte)(remainder / TenDigits);
                remainder %= TenDigits;
            }
            for (var i = 0; i < 10 && end > 0; i++, remainder /= 36)
                text[--end] = Digits[(int)(remainder % 36)];
        }
        return new string(text);
    }
}
