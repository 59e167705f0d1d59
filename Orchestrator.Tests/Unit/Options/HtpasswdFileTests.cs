using System.Text;
using Orchestrator.Core.Options;

namespace Orchestrator.Tests.Unit.Options;

public sealed class HtpasswdFileTests
{
    private const string Salted = "$abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.";
    private const string Valid = "# users\r\n\r\none:$2y$14" + Salted + "\r\n"
        + "two:$apr1$salt1234$abcdefghijklmnopqrstu.\r\nthree:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=";

    [Test]
    public void All_supported_hashes_are_accepted_in_the_encodings_of_common_editors()
    {
        foreach (var encoding in new[] { new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode })
            Assert.That(HtpasswdFile.Problem([.. encoding.GetPreamble(), .. encoding.GetBytes(Valid)]), Is.Null);
    }

    [TestCase("# nobody", "the file defines no user")]
    [TestCase("\nword", "line 2: expected USER:HASH")]
    [TestCase(":$2y$10" + Salted, "line 1: expected USER:HASH")]
    [TestCase("one:word", "line 1: the hash is not")]
    [TestCase("one:$6$salt$hash", "line 1: the hash is not")]
    [TestCase("one:$$2y$$10$" + Salted, "line 1: the hash is not")]
    [TestCase("one:$2y$10$cut", "line 1: the hash is not")]
    [TestCase("one:$2b$15" + Salted, "line 1: the bcrypt cost is above the limit of 14")]
    [TestCase(Valid + "\none:$2a$04" + Salted, "line 6: the user is already defined in line 3")]
    public void Other_lines_are_refused_by_their_number(string text, string message) =>
        Assert.That(HtpasswdFile.Problem(Encoding.UTF8.GetBytes(text)), Does.StartWith(message));

    [Test]
    public void A_damaged_file_is_never_quoted()
    {
        var random = new Random(1);
        for (var round = 0; round < 2000; round++)
        {
            var bytes = Encoding.UTF8.GetBytes(Valid);
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            Assert.That(HtpasswdFile.Problem(bytes.AsSpan(0, random.Next(bytes.Length))) ?? "", Does.Not.Match("abcdef|three|W6ph|salt|0x"));
        }
    }
}
