using System.Buffers.Binary;
using System.Security.Cryptography;
using Orchestrator.Core.Recovery;

namespace Orchestrator.Tests.Unit.Recovery;

public sealed class BackupFileTests
{
    private const string Passphrase = "correct horse";
    private const int Limit = 8 * 1024 * 1024;

    [TestCase(0), TestCase(1), TestCase(BackupFrame.Size - 1), TestCase(BackupFrame.Size), TestCase(BackupFrame.Size + 1)]
    [TestCase(3 * BackupFrame.Size)]
    public async Task What_was_written_is_read_with_the_same_passphrase(int length)
    {
        var content = Content(length);
        var read = await ReadAsync(await WriteAsync(content));
        Assert.That(read.Span.SequenceEqual(content));
    }

    [Test]
    [Category("Slow")]
    public async Task A_backup_uses_enough_key_derivation_rounds_and_contains_no_plaintext()
    {
        var content = new byte[1000];
        using var key = BackupKey.Create(Passphrase, IdSource.Secure.Fill);
        var file = await WriteAsync(content, key);
        Assert.That(BinaryPrimitives.ReadUInt32LittleEndian(file.AsSpan(12)), Is.GreaterThanOrEqualTo(600_000));
        Assert.That(file.AsSpan().IndexOf(new byte[20]), Is.EqualTo(-1));
        Assert.That((await ReadAsync(file)).Span.SequenceEqual(content));
        var first = await WriteAsync(content);
        Assert.That(await WriteAsync(content), Is.Not.EqualTo(first), "each file has its own salt");
    }

    [Test]
    public async Task Every_flipped_bit_is_noticed()
    {
        var file = await WriteAsync(Content(100));
        for (var at = 0; at < file.Length; at++)
        {
            var changed = file.ToArray();
            changed[at] ^= (byte)(1 << (at % 8));
            var fault = await FaultAsync(changed);
            var expected = at switch
            {
                < 8 => Is.EqualTo(BackupFault.NotABackup),
                < 12 => Is.EqualTo(BackupFault.NewerVersion),
                _ => Is.EqualTo(BackupFault.Changed).Or.EqualTo(BackupFault.Truncated),
            };
            Assert.That(fault, expected, $"byte {at}");
        }
    }

    [Test]
    public async Task A_file_that_ends_early_anywhere_is_cut_short()
    {
        var file = await WriteAsync(Content(BackupFrame.Size + 10));
        foreach (var length in Enumerable.Range(8, 70).Append(BackupFrame.Size).Append(file.Length - 30).Append(file.Length - 1))
            Assert.That(await FaultAsync(file[..length]), Is.EqualTo(BackupFault.Truncated), $"{length} bytes");
        Assert.That(await FaultAsync([]), Is.EqualTo(BackupFault.NotABackup));
        Assert.That(await FaultAsync([.. file, 0]), Is.EqualTo(BackupFault.Changed));
    }

    [Test]
    [Category("Slow")]
    public async Task Missing_duplicate_reordered_or_foreign_frames_are_detected()
    {
        var content = Content(4 * BackupFrame.Size);
        var file = await WriteAsync(content);
        var other = await WriteAsync(content);
        var (header, frames) = Split(file);
        var (_, others) = Split(other);
        byte[][][] forgeries =
        [
            [frames[0], frames[2], frames[3]],
            [frames[0], frames[0], frames[1], frames[2], frames[3]],
            [frames[1], frames[0], frames[2], frames[3]],
            [frames[0], others[1], frames[2], frames[3]],
            [frames[3]],
        ];
        foreach (var wrong in forgeries)
            Assert.That(await FaultAsync([.. header, .. wrong.SelectMany(frame => frame)]), Is.EqualTo(BackupFault.Changed));
        // The final-frame flag is authenticated: an earlier frame cannot be marked as the last one.
        var shortened = frames[1].ToArray();
        shortened[3] |= 0x80;
        Assert.That(await FaultAsync([.. header, .. frames[0], .. shortened]), Is.EqualTo(BackupFault.Changed));
    }

    [Test]
    public async Task Another_passphrase_a_foreign_file_and_a_large_one_are_told_apart()
    {
        var file = await WriteAsync(Content(2000));
        Assert.That(await FaultAsync(file, "wrong horse"), Is.EqualTo(BackupFault.WrongPassphrase));
        Assert.That(await FaultAsync(RandomNumberGenerator.GetBytes(500)), Is.EqualTo(BackupFault.NotABackup));
        Assert.That(async () => await BackupFile.ReadAsync(new MemoryStream(file), Passphrase, 1999, default),
            Throws.TypeOf<BackupException>().With.Property("Fault").EqualTo(BackupFault.TooLarge));
    }

    private static (byte[] Header, byte[][] Pieces) Split(byte[] file)
    {
        var frames = new List<byte[]>();
        for (var at = BackupKey.HeaderSize; at < file.Length;)
        {
            var length = BackupFrame.PrefixSize + BackupFrame.LengthOf(file.AsSpan(at))!.Value;
            frames.Add(file[at..(at + length)]);
            at += length;
        }
        return (file[..BackupKey.HeaderSize], [.. frames]);
    }

    private static async Task<BackupFault> FaultAsync(byte[] file, string passphrase = Passphrase) =>
        (await Assert.ThrowsAsync<BackupException>(() => ReadAsync(file, passphrase)))!.Fault;

    private static Task<ReadOnlyMemory<byte>> ReadAsync(byte[] file, string passphrase = Passphrase) =>
        BackupFile.ReadAsync(new MemoryStream(file), passphrase, Limit, default);

    /// <summary>Uses one key derivation round, because the tests read thousands of files.</summary>
    private static async Task<byte[]> WriteAsync(byte[] content)
    {
        using var key = BackupKey.Create(Passphrase, IdSource.Secure.Fill, rounds: 1);
        return await WriteAsync(content, key);
    }

    private static async Task<byte[]> WriteAsync(byte[] content, BackupKey key)
    {
        using var file = new MemoryStream();
        await BackupFile.WriteAsync(file, content, key, default);
        return file.ToArray();
    }

    private static byte[] Content(int length)
    {
        var bytes = new byte[length];
        new Random(length).NextBytes(bytes);
        return bytes;
    }
}
