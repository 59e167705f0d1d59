using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Core.Security;

namespace Orchestrator.Tests.Unit.Security;

public sealed class DiskEncryptionTests
{
    private const string Canary = "canary";

    private readonly string _first = UnlockKeys.Create(IdSource.Secure);
    private readonly string _second = UnlockKeys.Create(IdSource.Secure);
    private string _root = "";

    private string KeyFile => Path.Combine(_root, "autolock");

    private ImmutableArray<string> Files => [Path.Combine(_root, "a"), Path.Combine(_root, "b")];

    [SetUp]
    public void SetUp()
    {
        _root = Directory.CreateTempSubdirectory("seal").FullName;
        foreach (var file in Files)
            File.WriteAllText(file, Canary);
    }

    [TearDown]
    public void TearDown() => Directory.Delete(_root, recursive: true);

    [Test]
    public void Enabling_encrypts_the_files_and_only_the_latest_key_unlocks()
    {
        File.WriteAllText(Files[0] + ".tmp", Canary);
        var seal = Start();
        seal.ApplyKey(() => _first);
        Assert.That(Readable(), Is.Empty);
        seal.ApplyKey(() => _second);

        var restarted = Start();
        Assert.That(restarted.IsLocked);
        Assert.That(restarted.TryUnlock(UnlockKeys.Parse(_first)!), Is.False);
        Assert.That(restarted.TryUnlock(UnlockKeys.Parse(_second)!));
        Assert.That(Files.Select(restarted.ReadText), Has.All.EqualTo(Canary));
        Assert.That(restarted.NeedsNewLogKey);
        restarted.RecordNewLogKey();
        Assert.That(Start().NeedsNewLogKey, Is.False);

        restarted.ApplyKey(() => "");
        Assert.That(Readable(), Is.EquivalentTo(Files));
        Assert.That(File.Exists(KeyFile), Is.False);
    }

    /// <summary>A directory in place of a temporary file stops the change at that file, as a crash would.</summary>
    [Test]
    public void An_interrupted_change_loses_nothing_and_completes_after_a_restart(
        [Values("enable", "rotate", "disable")] string change, [Values("autolock", "a", "b")] string stopAt)
    {
        var (before, after) = change switch { "enable" => ("", _first), "rotate" => (_first, _second), _ => (_first, "") };
        var seal = Start();
        seal.ApplyKey(() => before);
        var obstacle = Directory.CreateDirectory(Path.Combine(_root, stopAt + ".tmp"));
        if (change == "rotate" && stopAt != "autolock")
            seal.ApplyKey(() => after); // it replaces the key file only
        else
            Assert.Catch(() => seal.ApplyKey(() => after));
        obstacle.Delete();

        var restarted = Start();
        var key = stopAt == "autolock" ? before : after;
        Assert.That(restarted.IsLocked, Is.EqualTo(key.Length > 0));
        Assert.That(key.Length == 0 || restarted.TryUnlock(UnlockKeys.Parse(key)!));
        Assert.That(Files.Select(restarted.ReadText), Has.All.EqualTo(Canary));
        Assert.That(Readable(), Has.Length.EqualTo(key.Length == 0 ? 2 : 0), "unlocking completes the conversion");
        restarted.ApplyKey(() => after);
        Assert.That(Readable(), Has.Length.EqualTo(after.Length == 0 ? 2 : 0));
    }

    [Test]
    public void Damage_to_any_byte_of_the_key_file_is_reported_as_damage()
    {
        Start().ApplyKey(() => _first);
        var intact = File.ReadAllBytes(KeyFile);
        for (var at = 0; at < intact.Length; at++)
        {
            File.WriteAllBytes(KeyFile, [.. intact[..at], (byte)(intact[at] ^ 2), .. intact[(at + 1)..]]);
            Assert.Throws<InvalidDataException>(() => Start());
            File.WriteAllBytes(KeyFile, intact[..at]);
            Assert.Throws<InvalidDataException>(() => Start());
        }
    }

    [Test]
    public void A_locked_host_that_leaves_deletes_the_encrypted_files()
    {
        Start().ApplyKey(() => _first);
        var locked = Start();
        locked.Remove();
        Assert.That(locked.IsLocked, Is.False);
        Assert.That(Directory.GetFiles(_root), Is.Empty);
    }

    [Test]
    public void The_web_certificate_is_temporary_while_locked_and_the_stored_one_afterwards()
    {
        File.Delete(Files[0]);
        var seal = Start();
        using var stored = WebCertificate.SelfSigned(Files[0], "host", TimeProvider.System, NullLogger.Instance, seal);
        var fingerprint = stored.Fingerprint;
        seal.ApplyKey(() => _first);
        Assert.That(File.ReadAllText(Files[0]), Does.Not.Contain("PRIVATE KEY"));

        var locked = Start();
        using var served = WebCertificate.SelfSigned(Files[0], "host", TimeProvider.System, NullLogger.Instance, locked);
        Assert.That(served.Fingerprint, Is.Not.EqualTo(fingerprint));
        locked.TryUnlock(UnlockKeys.Parse(_first)!);
        Assert.That(served.Fingerprint, Is.EqualTo(fingerprint));
    }

    [Test]
    public void An_unlock_key_has_Dockers_format_and_nothing_else_parses()
    {
        Assert.That(_first, Does.Match("^SWMKEY-1-[A-Za-z0-9+/]{43}$"));
        Assert.That(UnlockKeys.Format(UnlockKeys.Parse(_first)!), Is.EqualTo(_first));
        for (var at = 0; at < _first.Length; at++)
        {
            Assert.That(UnlockKeys.Parse(_first[..at]), Is.Null);
            foreach (var bad in "_ \0é")
                Assert.That(UnlockKeys.Parse($"{_first[..at]}{bad}{_first[(at + 1)..]}"), Is.Null);
        }
    }

    private DiskEncryption Start()
    {
        var seal = new DiskEncryption(KeyFile, Files);
        seal.Load();
        return seal;
    }

    private string[] Readable() =>
        [.. Directory.GetFiles(_root).Where(file => File.ReadAllText(file, Encoding.Latin1).Contains(Canary, StringComparison.Ordinal))];
}
