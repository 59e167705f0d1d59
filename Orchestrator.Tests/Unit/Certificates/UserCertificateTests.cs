using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Orchestrator.Control.Certificates;
using Orchestrator.Core.Options;
using Orchestrator.Tests.Support.Certificates;
using static Orchestrator.Tests.Support.Certificates.CertificatePlane;
using static Orchestrator.Tests.Unit.Certificates.TestAuthority;

namespace Orchestrator.Tests.Unit.Certificates;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class UserCertificateTests
{
    private const string Host = "shop.example.com";

    private static readonly string Key = NewKey();
    private static readonly string Certificate = Leaf(Key, Host);

    private readonly ControlPlane _plane = Create();

    [TestCase("app", false, CertificateSource.Internal)]
    [TestCase("app.localhost", false, CertificateSource.Internal)]
    [TestCase("nas.home.arpa", false, CertificateSource.Internal)]
    [TestCase("*.app.lan", false, CertificateSource.Internal)]
    [TestCase("app.test", true, CertificateSource.Internal)]
    [TestCase("example.com", false, CertificateSource.Internal)]
    [TestCase("a.example.org", false, CertificateSource.Internal)]
    [TestCase("a.example", false, CertificateSource.Internal)]
    [TestCase("a.example.net", true, CertificateSource.Acme)]
    [TestCase("*.example.net", true, CertificateSource.Internal)]
    [TestCase(Public, false, CertificateSource.Acme)]
    [TestCase("test." + Public, false, CertificateSource.Acme)]
    [TestCase("*." + Public, false, CertificateSource.Secret)]
    public void The_name_and_the_directory_decide_the_source(string host, bool hasOwnCa, CertificateSource source) =>
        Assert.That(CertificateSources.Of(Create(hasOwnCa).State, Spec(host), host), Is.EqualTo(source));

    [TestCase(AcmeSettings.LetsEncrypt, true)]
    [TestCase(AcmeSettings.LetsEncryptStaging, true)]
    [TestCase("https://ACME-v02.api.letsencrypt.org.:443/directory?x", true)]
    [TestCase(CertificatePlane.Directory, false)]
    public void A_reserved_name_is_forced_only_on_another_CA(string directory, bool isRefused)
    {
        _plane.UseDirectory(directory);
        Assert.That(Problem(Spec("app.test", "acme")), isRefused ? Does.Contain("private or reserved name app.test") : Is.Null);
    }

    [TestCase("auto", true)]
    [TestCase("acme", true)]
    [TestCase("internal", false)]
    [TestCase("off", false)]
    public void A_public_wildcard_is_refused_with_the_alternatives(string tls, bool isRefused) =>
        Assert.That(Problem(Spec($"*.{Public}", tls)), isRefused ? Does.Contain("--domain-certificate SECRET") : Is.Null);

    [Test]
    public void The_chain_is_ordered_and_loses_its_root_whatever_the_files()
    {
        string[][] layouts =
        [
            [Certificate + Intermediate + Key], [Key + Root + Intermediate + Certificate], [Key, Certificate + Intermediate],
            [Intermediate, Certificate, Key], [Certificate.TrimEnd() + Intermediate.TrimEnd() + "\uFEFF" + Key],
            [$"Bag Attributes\n  x: y\n{Certificate}subject=x\n{Intermediate}{Key}".ReplaceLineEndings("\r\n")],
        ];
        foreach (var files in layouts)
        {
            var spec = Put(files);
            Assert.That(Problem(spec), Is.Null);
            var found = UserCertificates.Find(_plane.State, spec, Host).Certificate!;
            Assert.That((found.Chain, found.PrivateKey + "\n"), Is.EqualTo((Certificate + Intermediate, Key)));
        }
    }

    [TestCase("utf-8")]
    [TestCase("utf-16")]
    [TestCase("utf-16BE")]
    public void A_file_with_a_byte_order_mark_works(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        _plane.PutSecret("tls", [.. encoding.GetPreamble(), .. encoding.GetBytes(Certificate + Key)]);
        Assert.That(Problem(Spec(Host, secrets: "tls")), Is.Null);
    }

    [Test]
    public void Keys_in_PKCS1_SEC1_and_PKCS8_are_served_as_PKCS8()
    {
        using var rsa = RSA.Create(2048);
        using var ec = ECDsa.Create(ECCurve.NamedCurves.nistP384);
        (AsymmetricAlgorithm, string)[] keys =
        [
            (rsa, rsa.ExportRSAPrivateKeyPem()), (rsa, rsa.ExportPkcs8PrivateKeyPem()),
            (ec, "-----BEGIN EC PARAMETERS-----\nBgUrgQQAIg==\n-----END EC PARAMETERS-----\n" + ec.ExportECPrivateKeyPem()),
        ];
        foreach (var (key, pem) in keys)
        {
            var spec = Put(Leaf(new PublicKey(key), _plane.Now, _plane.Now.AddDays(1), Host) + pem);
            Assert.That(UserCertificates.Find(_plane.State, spec, Host).Certificate!.PrivateKey, Is.EqualTo(key.ExportPkcs8PrivateKeyPem()));
        }
    }

    [TestCase("a.example.com", true)]
    [TestCase("*.example.com", true)]
    [TestCase("example.org", true)]
    [TestCase("example.com", false)]
    [TestCase("a.b.example.com", false)]
    [TestCase("*.example.org", false)]
    public void A_wildcard_covers_exactly_one_label(string host, bool isCovered)
    {
        _plane.PutSecret("tls", Bundle("*.Example.com", "example.org"));
        Assert.That(UserCertificates.Covers(_plane.State, Spec(host, secrets: "tls"), host), Is.EqualTo(isCovered));
    }

    [Test]
    public void Each_mistake_is_named()
    {
        using var weak = RSA.Create(1024);
        var encrypted = weak.ExportEncryptedPkcs8PrivateKeyPem("x", new(PbeEncryptionAlgorithm.Aes128Cbc, HashAlgorithmName.SHA256, 1));
        string Dated(int from, int to) => Leaf(PublicKeyOf(Key), _plane.Now.AddDays(from), _plane.Now.AddDays(to), Host) + Key;
        (string[], string)[] mistakes =
        [
            ([Certificate], "the certificate in secret s0 has no private key"),
            ([Certificate, NewKey()], "the private key in secret s1 does not match the certificate in secret s0"),
            ([Certificate + Key, NewKey()], "the private key in secret s1 matches none"),
            ([Key], "secret s0 has no certificate with a DNS name"),
            ([Leaf(Key) + Key], "secret s0 has no certificate with a DNS name"),
            ([Certificate + encrypted], "encrypted private key"),
            ([Certificate + weak.ExportRSAPrivateKeyPem()], "at least 2048 bits"),
            ([Certificate + Key[..80]], "truncated or damaged"),
            (["password"], "neither a PEM certificate nor a private key"),
            ([Bundle("other.example.com")], "is for other.example.com, which matches none"),
            ([Dated(-9, -1)], "expired on 2029-12-31"),
            ([Dated(1, 9)], "not valid before 2030-01-02"),
        ];
        foreach (var (files, message) in mistakes)
            Assert.That(Problem(Put(files)), Does.Contain(message));
        Assert.That(Problem(Spec(Host, secrets: "missing")), Does.Contain("secret missing not found"));
        Assert.That(Problem(Spec(Host, "internal", "s0")), Does.Contain("requires --domain-tls auto"));
    }

    [TestCase(X509ContentType.Cert)]
    [TestCase(X509ContentType.Pfx)]
    public void A_binary_file_is_named(X509ContentType type)
    {
        using var certificate = X509Certificate2.CreateFromPem(Certificate, Key);
        _plane.PutSecret("tls", certificate.Export(type));
        Assert.That(Problem(Spec(Host, secrets: "tls")), Does.Contain("binary (DER or PFX)"));
    }

    [Test]
    public void A_secret_of_another_namespace_is_not_found()
    {
        _plane.PutSecret("tls", Certificate + Key, "blue");
        Assert.That(Problem(Spec(Host, secrets: "tls")), Does.Contain("not found"));
    }

    [Test]
    public void An_expired_certificate_does_not_block_other_updates()
    {
        var spec = Put(Certificate + Key);
        _plane.Deploy(spec);
        _plane.Advance(TimeSpan.FromDays(365 * 50));
        Assert.That(Problem(spec with { Mode = new ServiceMode { Replicas = 3 } }), Is.Null);
    }

    [Test]
    public void A_rotation_must_keep_the_hosts_and_the_key()
    {
        _plane.PutSecret("tls", Bundle(Host, "www.example.com"));
        _plane.Deploy(Spec($"{Host},www.example.com", secrets: "tls"));
        Assert.That(Rotation("tls", Bundle("*.example.com")), Is.Null);
        Assert.That(Rotation("tls", Bundle(Host)), Does.Contain("service web").And.Contain("not valid for www.example.com"));
        Assert.That(Rotation("tls", Leaf(Key, "*.example.com")), Does.Contain("has no private key"));
        Assert.That(Rotation("tls", "text"), Does.Contain("neither a PEM"));
        Assert.That(Rotation("unrelated", "text"), Is.Null);
    }

    [Test]
    public void The_previous_pair_is_served_until_both_of_its_secrets_are_rotated()
    {
        var (service, key) = (_plane.Deploy(Put(Certificate, Key)), NewKey());
        _plane.Plan();
        var next = Leaf(key, Host);
        Assert.That(Rotation("s0", next), Is.Null);
        _plane.PutSecret("s0", next);
        _plane.Plan();
        Assert.That(_plane.Served(service), Is.EqualTo(Certificate));
        Assert.That(CertificateStatuses.Of(_plane.State, Host, _plane.Now).Error, Does.Contain("does not match"));
        Assert.That(Rotation("s1", key), Is.Null);
        _plane.PutSecret("s1", key);
        _plane.Plan();
        Assert.That(_plane.Served(service), Is.EqualTo(next));
        Assert.That(CertificateStatuses.Of(_plane.State, Host, _plane.Now).State, Is.EqualTo(CertificateState.Valid));
    }

    [TestCase(1, 2)]
    [TestCase(2, 1)]
    public void Services_that_share_a_host_get_the_certificate_that_expires_last(int first, int second)
    {
        foreach (var days in new[] { first, second })
        {
            _plane.PutSecret($"s{days}", Leaf(PublicKeyOf(Key), _plane.Now, _plane.Now.AddDays(days), Host) + Key);
            _plane.Deploy(Spec($"{Host}/{days}", secrets: $"s{days}", name: $"web{days}"));
            _plane.Advance(TimeSpan.FromMinutes(1));
        }
        _plane.Plan();
        Assert.That(_plane.State.Row(Host)!.Current!.Origin, Is.EqualTo("s2"));
    }

    [Test]
    public void A_namespace_has_a_limited_number_of_hosts()
    {
        for (var service = 0; service < UserCertificates.MaxHosts / 500; service++)
            _plane.Deploy(Spec(string.Join(',', Enumerable.Range(0, 500).Select(host => $"h{host}.s{service}.test")), name: $"s{service}"));
        Assert.That(Problem(Spec("more.test")), Does.Contain("at most 5000 hosts"));
        Assert.That(Problem(Spec("more.test", space: "blue")), Is.Null);
    }

    [Test]
    public void A_damaged_file_yields_content_or_a_problem_but_no_exception()
    {
        var random = new Random(1);
        for (var round = 0; round < TestScale.Choose(sample: 300, all: 1000, longRun: 20_000); round++)
        {
            var bytes = Encoding.ASCII.GetBytes(Certificate + Key);
            for (var changes = random.Next(1, 4); changes > 0; changes--)
                bytes[random.Next(bytes.Length)] = (byte)(round % 5 == 0 ? random.Next(256) : 'A' + random.Next(26));
            var bundle = PemBundle.Parse(bytes);
            Assert.That(bundle.Problem is null, Is.EqualTo(bundle.Certificates.Length + bundle.Keys.Length > 0));
        }
    }

    private ServiceSpec Put(params string[] files)
    {
        for (var at = 0; at < files.Length; at++)
            _plane.PutSecret($"s{at}", files[at]);
        return Spec(Host, secrets: string.Join(',', files.Select((_, at) => $"s{at}")));
    }

    private string? Problem(ServiceSpec spec) => UserCertificates.Problem(_plane.State, spec, _plane.Now);

    private string? Rotation(string name, string text) => UserCertificates.RotationProblem(
        _plane.State, new Secret { Id = new FileId("next"), Name = name, Data = Encoding.UTF8.GetBytes(text) }, _plane.Now);

    [Test]
    public void A_renewal_must_keep_the_intermediate([Values] bool hasSeparateKey, [Values] bool keepsChain)
    {
        var spec = hasSeparateKey ? Put(Certificate + Intermediate, Key) : Put(Certificate + Intermediate + Key);
        _plane.AddService(spec.Name, 1, stored => stored with { Labels = spec.Labels });
        var name = GatewayOptions.Certificates.Of(spec)[0];
        var renewed = Leaf(Key, Host) + (keepsChain ? Intermediate : "") + (hasSeparateKey ? "" : Key);
        var next = _plane.State.In("").SecretNamed(name)! with { Data = Encoding.UTF8.GetBytes(renewed) };

        var problem = UserCertificates.RotationProblem(_plane.State, next, _plane.Now);

        Assert.That(problem, keepsChain ? Is.Null : Does.Contain("intermediate certificate is missing"));
    }
}
