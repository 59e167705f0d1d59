using System.Text;
using Orchestrator.NodeAgent.Discovery;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Discovery;

public sealed class DiscoveryParserTests
{
    [Test]
    public void A_file_has_comments_and_ranges_and_a_bad_line_hides_no_other()
    {
        var listed = FileSource.Parse("# managers\r\n192.0.2.[1:2] # rack 1\r\nsecret!\r\n\r\na.test:1, b.test\t192.0.2.1");
        Assert.That(string.Join(' ', listed.Addresses), Is.EqualTo("192.0.2.1:2377 192.0.2.2:2377 a.test:1 b.test:2377"));
        Assert.That(listed.Ignored, Does.StartWith("line 3: ").And.Not.Contains("secret"));
    }

    [Test]
    public void A_file_with_too_many_addresses_reports_where_it_was_cut()
    {
        var listed = FileSource.Parse("a[1:1000].test\nb[1:100].test");
        Assert.That(listed.Addresses, Has.Length.EqualTo(1000));
        Assert.That(listed.Ignored, Does.StartWith("line 2 and the following"));
    }

    [Test]
    public void Entries_of_a_store_are_single_addresses()
    {
        var listed = DiscoveredAddresses.From(["192.0.2.1:1\n", null, "192.0.2.[1:9]", "a.test/path", "u@a.test", "0x7f.1"]);
        Assert.That(listed.Addresses.Single(), Is.EqualTo("192.0.2.1:1"));
        Assert.That(listed.Ignored, Does.StartWith("5 of 6"));
    }

    [Test]
    public void Random_text_gives_only_normalized_addresses()
    {
        string[] parts = ["[", "]", ":", ".", "1", "0", "255", "99999999999", "[1:3]", "a", "f", "::", "-", "%", "é", "\0", "1.2.3.4"];
        var random = new Random(1);
        var found = Enumerable.Range(0, TestScale.Choose(sample: 3000, all: 10_000, longRun: 300_000))
            .SelectMany(_ => FileSource.Parse(string.Concat(random.GetItems(parts, random.Next(1, 7)))).Addresses).ToArray();
        Assert.That(found, Is.Not.Empty);
        Assert.That(found.Where(address => AddressList.Normalize(address, 1) != address || AddressList.Split(address).Port < 1), Is.Empty);
    }

    [TestCase("utf-8")]
    [TestCase("utf-16")]
    public void A_secret_file_may_have_a_byte_order_mark_and_CRLF(string encoding)
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory.Child("token"), "abc \r\n\r\n", Encoding.GetEncoding(encoding));
        Assert.That(SettingFile.ReadSecret(directory.Child("token"), "the file"), Is.EqualTo("abc"));
    }

    [TestCase(null, "does not exist")]
    [TestCase(" \n", "is empty")]
    [TestCase("hunter2\nmore", "one line")]
    [TestCase("hunter2\0", "NUL byte")]
    public void A_bad_secret_file_is_described_without_its_content(string? content, string message)
    {
        using var directory = new TemporaryDirectory();
        if (content is not null)
            File.WriteAllText(directory.Child("token"), content);
        Assert.That(() => SettingFile.ReadSecret(directory.Child("token"), "the file"),
            Throws.TypeOf<DiscoveryException>().With.Message.Contains(message).And.Message.Not.Contains("hunter2"));
    }

    [Test]
    public async Task A_named_pipe_is_refused_without_waiting_for_a_writer()
    {
        using var directory = new TemporaryDirectory();
        (await Programs.RunAsync("mkfifo", directory.Child("token"))).Succeeded();
        Assert.That(SettingFile.Stamp(directory.Child("token")).Length, Is.Zero);
        Assert.That(() => SettingFile.Read(directory.Child("token"), "the file"),
            Throws.TypeOf<DiscoveryException>().With.Message.Contains("use a regular file"));
    }
}
