using System.Text;
using Orchestrator.NodeAgent.Discovery;
using Orchestrator.Tests.Support.Harness;

namespace Orchestrator.Tests.Unit.Discovery;

public sealed class DiscoveryParserTests
{
    /// <summary>A CNAME, then an SRV record whose target ends with a compression pointer to "test".</summary>
    private static readonly byte[] SrvResponse =
    [
        0, 7, 0x81, 0x80, 0, 1, 0, 2, 0, 0, 0, 0, 1, (byte)'s', 4, .. "test"u8, 0, 0, 33, 0, 1,
        0xC0, 12, 0, 5, 0, 1, 0, 0, 0, 9, 0, 2, 0xC0, 14,
        0xC0, 14, 0, 33, 0, 1, 0, 0, 0, 9, 0, 10, 0, 0, 0, 0, 0x09, 0x49, 1, (byte)'m', 0xC0, 14,
    ];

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

    [Test]
    public void An_SRV_answer_is_read_through_an_alias_and_compression()
    {
        Assert.That(DnsMessage.IsResponseTo(SrvResponse, DnsMessage.Query(7, "s.test.", DnsRecordType.Srv)));
        Assert.That(DnsMessage.IsResponseTo(SrvResponse, DnsMessage.Query(8, "s.test", DnsRecordType.Srv)), Is.False);
        Assert.That(DnsMessage.ReadAnswers(SrvResponse, DnsRecordType.Srv).Single(), Is.EqualTo(new DnsTarget("m.test.", 2377)));
    }

    [Test]
    public void A_loop_of_compression_pointers_is_malformed()
    {
        byte[] response = [.. SrvResponse[..12], 0xC0, 12, 0, 33, 0, 1];
        Assert.That(() => DnsMessage.ReadAnswers(response, DnsRecordType.Srv), Throws.TypeOf<InvalidDataException>());
    }

    [Test]
    public void A_damaged_DNS_response_is_read_or_rejected()
    {
        var random = new Random(1);
        var rejected = 0;
        for (var run = TestScale.Choose(sample: 2000, all: 5000, longRun: 200_000); run > 0; run--)
        {
            var response = SrvResponse[..^random.Next(3)];
            for (var changes = random.Next(1, 4); changes > 0; changes--)
                response[random.Next(response.Length)] = (byte)random.Next(256);
            try
            {
                DnsMessage.ReadAnswers(response, DnsRecordType.Srv);
            }
            catch (InvalidDataException)
            {
                rejected++;
            }
        }
        Assert.That(rejected, Is.Positive);
    }
}
