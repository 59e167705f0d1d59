using System.Text;
using Orchestrator.Core.Images;

namespace Orchestrator.Tests.Unit.Images;

public sealed class RegistryCredentialsTests
{
    /// <summary>Recorded from the docker client.</summary>
    private const string Recorded =
        "eyJ1c2VybmFtZSI6InUyIiwicGFzc3dvcmQiOiJwMiIsInNlcnZlcmFkZHJlc3MiOiJyZWcuZXhhbXBsZS5jb206NTAwMCJ9";

    [Test]
    public void The_header_has_dockers_format()
    {
        var read = RegistryCredentials.Read(Recorded)!;
        Assert.That((read.User, read.Password, read.Server), Is.EqualTo(("u2", "p2", "reg.example.com:5000")));
        Assert.That(read.ToHeader(), Is.EqualTo(Recorded));
        Assert.That(RegistryCredentials.Read(RegistryCredentials.None)!.IsEmpty);
    }

    [TestCase("{\"username\":\"~~~\",\"password\":\"???\"}")]
    [TestCase("{\"username\":\"a\",\"password\":\"ü\"}")]
    public void Base64_of_any_kind_is_read(string json)
    {
        var text = Convert.ToBase64String(Encoding.UTF8.GetBytes(json));
        var expected = RegistryCredentials.Read(text)!.Password;
        Assert.That(expected, Is.Not.Null);
        Assert.That(RegistryCredentials.Read(text.TrimEnd('='))!.Password, Is.EqualTo(expected));
        Assert.That(RegistryCredentials.Read(text.Replace('+', '-').Replace('/', '_'))!.Password, Is.EqualTo(expected));
    }

    [TestCase("no base64!")]
    [TestCase("c2VjcmV0")]
    [TestCase("e30")]
    [TestCase("bnVsbA==")]
    public void An_invalid_or_empty_header_has_no_user(string text) =>
        Assert.That(RegistryCredentials.Read(text)?.User, Is.Null);

    [TestCase("reg.example.com:5000/app:1", true)]
    [TestCase("other.example.com/app:1", false)]
    [TestCase("app:1", false)]
    [TestCase("/usr/bin/app", true)]
    public void Credentials_are_not_sent_to_another_registry(string image, bool isShown) =>
        Assert.That(RegistryCredentials.HeaderFor(image, Recorded), Is.EqualTo(isShown ? Recorded : ""));

    [TestCase("https://index.docker.io/v1/", "docker.io")]
    [TestCase("registry-1.docker.io", "docker.io")]
    [TestCase("https://reg.example.com:5000/v2/", "reg.example.com:5000")]
    [TestCase("reg.example.com", "reg.example.com")]
    public void A_server_is_identified_by_its_host(string server, string registry) =>
        Assert.That(RegistryCredentials.HostOf(server), Is.EqualTo(registry));

    [Test]
    public void A_password_is_not_printed() =>
        Assert.That($"{RegistryCredentials.Read(Recorded)}", Does.Not.Contain("p2"));
}
