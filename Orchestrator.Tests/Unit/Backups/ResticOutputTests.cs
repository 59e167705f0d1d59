using Orchestrator.NodeAgent.Backups.Restic;

namespace Orchestrator.Tests.Unit.Backups;

internal sealed class ResticOutputTests
{
    [TestCase("key", "(output withheld: it could reveal a short secret)")]
    [TestCase("s3cret", "minio: unable to open config file: The specified key does not exist: 0123456789ab")]
    [TestCase("0123456789ab", "minio: unable to open config file: The specified key does not exist: ***")]
    public void An_error_is_recognized_but_reveals_no_secret_key(string key, string shown)
    {
        var exit = new ResticExit(1, ["Fatal: minio: unable to open config file: The specified key does not exist: 0123456789ab"])
        {
            Access = new() { AccessKey = "minio", SecretKey = key },
        };
        Assert.That((exit.Message, exit.IsRepositoryMissing), Is.EqualTo(($"restic: {shown}", true)));
    }

    [TestCase(10, "anything", true)]
    [TestCase(1, "Fatal: unable to open config file: stat /r/config: no such file or directory", true)]
    [TestCase(1, "Fatal: unable to open config file: Stat: The specified key does not exist.", true)]
    [TestCase(1, "Fatal: unable to open config file: Stat: Access Denied.", false)]
    [TestCase(1, "Fatal: unable to open config file: Stat: dial tcp 192.0.2.1:443: connect: connection refused", false)]
    [TestCase(1, "Fatal: wrong password or no key found", false)]
    public void Only_a_storage_that_reports_no_config_has_no_repository(int code, string error, bool isMissing) => Assert.That(
        new ResticExit(code, [error, "Is there a repository at the following location?"]).IsRepositoryMissing, Is.EqualTo(isMissing));

    [TestCase("Stat: The specified bucket does not exist", true)]
    [TestCase("Stat: Access Denied.", false)]
    [TestCase("Stat: dial tcp 192.0.2.1:443: connect: connection refused", null)]
    public void Retries_of_a_permanent_error_are_cut_short(string cause, bool? isMissing) => Assert.That(
        ResticOutput.PermanentError($"Stat(<config/>) returned error, retrying after 1.2s: {cause}") is { } error
            ? new ResticExit(137, [error]).IsRepositoryMissing
            : (bool?)null,
        Is.EqualTo(isMissing));

    [TestCase("""{"message_type":"error","error":{"Op":"lstat","Path":"a","Err":2},"item":"/a"}""", "/a: no such file or directory")]
    [TestCase("""{"message_type":"error","error":{"Op":"read","Err":5},"item":"/a"}""", "/a: error number 5")]
    [TestCase("""{"message_type":"error","error":{},"item":"/a"}""", "/a: cannot be read")]
    [TestCase("""{"message_type":"error","error":{"message":"read a: input/output error"},"item":"/a"}""", "read a: input/output error")]
    [TestCase("""{"message_type":"exit_error","code":12,"message":"Fatal: wrong password"}""", "Fatal: wrong password")]
    [TestCase("Fatal: {not JSON}", "Fatal: {not JSON}")]
    public void Errors_of_old_and_new_versions_become_text(string line, string text) =>
        Assert.That(ResticOutput.ErrorText(line), Is.EqualTo(text));

    [Test]
    public async Task Only_the_length_of_one_line_is_limited()
    {
        var (bytes, lines) = (new byte[ResticRecordStream.MaxBytes + 2], 0);
        Assert.That(ReadAsync, Throws.TypeOf<ResticException>());
        bytes[bytes.Length / 2] = (byte)'\n';
        await ReadAsync();
        Assert.That(lines, Is.EqualTo(2));

        async Task ReadAsync()
        {
            using var output = new MemoryStream(bytes);
            await ResticRecordStream.ReadLinesAsync(output, _ => lines++, CancellationToken.None);
        }
    }

    [TestCase("dir /_data,file /_data/a,symlink /_data/b,dir /_data/c", true)]
    [TestCase("", false)]
    [TestCase("symlink /_data", false)]
    [TestCase("file /dump", false)]
    [TestCase("dir /_data,file /opts.json", false)]
    [TestCase("dir /_data,symlink /_data/a,dir /_data/a", false)]
    [TestCase("dir /_data,file /_data/a,symlink /_data/a", false)]
    [TestCase("dir /_data,dev /_data/a,file /_data/b,file /_data/a", false)]
    [TestCase("dir /_data,dir /_data/a,file /_data/a/z,file /_data/a.b,file /_data/\uFF21,file /_data/\U0001F600", true)]
    [TestCase("dir /_data,file /_data/\uFFFD,file /_data/\uFFFD,file /_data/é", true)]
    [TestCase("dir /_data,file /_data/\uFFFD,symlink /_data/\uFFFD", false)]
    public void Only_one_directory_with_unique_paths_is_restored(string entries, bool isValid)
    {
        var listing = new SnapshotListing();
        foreach (var entry in entries.Split(',', StringSplitOptions.RemoveEmptyEntries).Select(entry => entry.Split(' ')))
            listing.Add(new ResticLine { Type = entry[0], Path = entry[1] });
        Assert.That(() => listing.RequireRoot(), isValid ? Is.EqualTo("/_data") : Throws.TypeOf<ResticException>());
    }
}
