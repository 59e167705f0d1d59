using System.Security.Cryptography;
using System.Text;
using Orchestrator.Core.Security;

namespace Orchestrator.Tests.Unit.Security;

public sealed class SigningSecretTests
{
    /// <summary>Uses the test vector of the Standard Webhooks libraries.</summary>
    [Test]
    public void The_signature_is_that_of_Standard_Webhooks() => Assert.That(
        SigningSecret.Sign(
            "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw", "msg_p5jXN8AQM9LWM0D4loKWxJek",
            DateTimeOffset.FromUnixTimeSeconds(1614265330), Encoding.UTF8.GetBytes("""{"test": 2432232314}""")),
        Is.EqualTo("v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="));

    [Test]
    public void A_new_secret_is_valid() => Assert.That(SigningSecret.IsValid(SigningSecret.Create(IdSource.Secure)));

    [TestCase("QQ==", "QR=="), TestCase("QUI=", "QUJ=")]
    public void The_bits_before_the_padding_are_ignored(string canonical, string stored) => Assert.That(
        SigningSecret.Sign($"whsec_MfKQ{stored}", "id", DateTimeOffset.UnixEpoch, []),
        Is.EqualTo("v1," + Convert.ToBase64String(HMACSHA256.HashData(Convert.FromBase64String($"MfKQ{canonical}"), "id.0."u8))));

    [TestCase("")]
    [TestCase("whsec_")]
    [TestCase("whsec_dG9vIHNob3J0")]
    [TestCase("whsec_not base64, but long enough for one")]
    [TestCase("MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")]
    public void A_malformed_secret_is_invalid(string text) => Assert.That(SigningSecret.IsValid(text), Is.False);
}
