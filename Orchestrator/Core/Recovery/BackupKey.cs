using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Security;

namespace Orchestrator.Core.Recovery;

/// <summary>The header of a backup file, and the cipher derived from the header and the passphrase.</summary>
/// <remarks>
/// 64 bytes, little-endian: <c>swarmbak</c>, version u32, rounds of PBKDF2-SHA256 u32, salt (24), fingerprint of the
/// key (8), and the first 16 bytes of the SHA-256 of the preceding fields. The fingerprint distinguishes a wrong
/// passphrase from a modified file. It does not speed up brute force: each guess still costs all the rounds.
/// </remarks>
public sealed class BackupKey : IDisposable
{
    public const int HeaderSize = 64;

    /// <summary>PBKDF2 iterations; see OWASP's advice on storing passwords.</summary>
    public const int Rounds = 600_000;

    /// <summary>In characters. Shorter passphrases are easy to brute-force offline.</summary>
    public const int MinPassphraseLength = 8;

    public const int MaxPassphraseLength = 1024;

    private const uint Version = 1;
    private const uint MaxRounds = 10_000_000;
    private const int RoundsOffset = 12;
    private const int SaltOffset = 16;
    private const int FingerprintOffset = SaltOffset + AtRestCipher.SaltSize;
    private const int ChecksumOffset = FingerprintOffset + sizeof(ulong);

    private readonly byte[] _header;

    /// <param name="key">erased by this call</param>
    private BackupKey(byte[] header, byte[] key)
    {
        _header = header;
        Cipher = new AtRestCipher(key, Salt(header), "swarmnet backup"u8);
        CryptographicOperations.ZeroMemory(key);
    }

    public AtRestCipher Cipher { get; }

    public ReadOnlyMemory<byte> Header => _header;

    private static ReadOnlySpan<byte> Magic => "swarmbak"u8;

    /// <summary>Creates the key for a new file. Deliberately takes a large fraction of a second.</summary>
    /// <param name="random">a cryptographically secure random source</param>
    public static BackupKey Create(string passphrase, Action<Span<byte>> random, int rounds = Rounds)
    {
        var header = new byte[HeaderSize];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(Magic.Length), Version);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(RoundsOffset), rounds);
        random(header.AsSpan(SaltOffset, AtRestCipher.SaltSize));
        var key = Derive(passphrase, header);
        BinaryPrimitives.WriteUInt64LittleEndian(header.AsSpan(FingerprintOffset), AtRestCipher.Fingerprint(key));
        Checksum(header).CopyTo(header.AsSpan(ChecksumOffset));
        return new BackupKey(header, key);
    }

    /// <param name="header">the first <see cref="HeaderSize"/> bytes of the file, or fewer if it is shorter</param>
    public static BackupKey Open(byte[] header, string passphrase)
    {
        if (!header.AsSpan().StartsWith(Magic))
            throw new BackupException(BackupFault.NotABackup, "this is not a backup made by \"swarmnet backup\"");
        if (header.Length < HeaderSize)
            throw Truncated();
        var version = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(Magic.Length));
        if (version != Version)
            throw new BackupException(BackupFault.NewerVersion, $"this backup has format {version}, but this version "
                + $"supports only format {Version}: restore it with the version that created it, or a newer one");
        var rounds = BinaryPrimitives.ReadUInt32LittleEndian(header.AsSpan(RoundsOffset));
        if (!Checksum(header).AsSpan().SequenceEqual(header.AsSpan(ChecksumOffset)) || rounds is 0 or > MaxRounds)
            throw Corrupted("its header failed the integrity check");
        var key = Derive(passphrase, header);
        if (BinaryPrimitives.ReadUInt64LittleEndian(header.AsSpan(FingerprintOffset)) != AtRestCipher.Fingerprint(key))
            throw new BackupException(BackupFault.WrongPassphrase,
                "wrong passphrase: the backup can only be read with the passphrase that it was created with");
        return new BackupKey(header, key);
    }

    public static BackupException Truncated() => new(BackupFault.Truncated,
        "the backup is truncated: its end is missing. Copy it again from its source");

    public static BackupException Corrupted(string reason) => new(BackupFault.Changed,
        $"the backup was modified or damaged after it was created: {reason}. Copy it again, or use another backup");

    public void Dispose() => Cipher.Dispose();

    private static ReadOnlySpan<byte> Salt(byte[] header) => header.AsSpan(SaltOffset, AtRestCipher.SaltSize);

    private static byte[] Derive(string passphrase, byte[] header) => Rfc2898DeriveBytes.Pbkdf2(
        Encoding.UTF8.GetBytes(passphrase), Salt(header),
        BinaryPrimitives.ReadInt32LittleEndian(header.AsSpan(RoundsOffset)), HashAlgorithmName.SHA256,
        AtRestCipher.KeySize);

    private static byte[] Checksum(byte[] header) =>
        SHA256.HashData(header.AsSpan(0, ChecksumOffset))[..(HeaderSize - ChecksumOffset)];
}
