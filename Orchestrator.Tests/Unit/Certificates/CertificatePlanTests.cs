using System.Security.Cryptography;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Leader.Certificates;
using Orchestrator.Tests.Support.Certificates;
using static Orchestrator.Tests.Support.Certificates.CertificatePlane;

namespace Orchestrator.Tests.Unit.Certificates;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CertificatePlanTests
{
    private const string Host = Public;

    private readonly ControlPlane _plane = Create();

    private DomainCertificate Row => _plane.State.Row(Host)!;

    private CertificateState State => CertificateStatuses.Of(_plane.State, Host, _plane.Now).State;

    [Test]
    public void A_cluster_without_domains_has_nothing_to_do()
    {
        _plane.AddService("web", 1);
        var index = _plane.State.Index;
        Assert.That((_plane.Plan().DueAt, _plane.State.Index), Is.EqualTo(((DateTimeOffset?)null, index)));
    }

    [Test]
    public void A_certificate_is_ordered_once_and_renewed_when_due()
    {
        _plane.Deploy(Spec($"{Host},{Host}/api"));
        _plane.Deploy(Spec($"{Host}/other", name: "other"));
        Assert.That(State, Is.EqualTo(CertificateState.Pending));
        _plane.Issue(_plane.Plan().Orders.Single());
        Assert.That((State, _plane.Plan().DueAt), Is.EqualTo((CertificateState.Valid, _plane.Now.AddDays(60))));
        Assert.That(_plane.Plan().Orders, Is.Empty);
        _plane.Advance(TimeSpan.FromDays(60));
        Assert.That(_plane.Plan().Orders.Single().Host, Is.EqualTo(Host));
    }

    [Test]
    public void Failures_back_off_from_a_minute_to_a_day()
    {
        _plane.Deploy(Spec(Host));
        var minutes = new List<double>();
        for (var attempt = 0; attempt < 8; attempt++)
        {
            _plane.Fail(_plane.Plan().Orders.Single());
            Assert.That(_plane.Plan().Orders, Is.Empty);
            var wait = _plane.Plan().DueAt!.Value - _plane.Now;
            minutes.Add(wait.TotalMinutes);
            _plane.Advance(wait);
        }
        Assert.That(string.Join(' ', minutes), Is.EqualTo("1 4 15 60 240 720 1440 1440"));
    }

    [Test]
    public void A_backoff_survives_the_service_but_not_new_settings()
    {
        var service = _plane.Deploy(Spec(Host));
        _plane.Fail(_plane.Plan().Orders.Single());
        _plane.Undeploy(service);
        _plane.Plan();
        _plane.Deploy(Spec(Host));
        Assert.That(_plane.Plan().Orders, Is.Empty);
        _plane.UseDirectory(CertificatePlane.Directory);
        Assert.That(_plane.Plan().Orders.Count(), Is.EqualTo(1));
    }

    [Test]
    public void A_failing_renewal_keeps_the_certificate_and_is_reported()
    {
        var (service, chain) = Issued();
        _plane.Advance(TimeSpan.FromDays(60));
        _plane.Fail(_plane.Plan().Orders.Single());
        Assert.That((_plane.Served(service), State), Is.EqualTo((chain, CertificateState.Failing)));
        var status = CertificateStatuses.Of(_plane.State, Host, _plane.Now);
        Assert.That((status.Error, status.NextAttempt), Is.EqualTo(("refused", _plane.Now.AddMinutes(1))));
        _plane.Advance(TimeSpan.FromDays(30));
        Assert.That(State, Is.EqualTo(CertificateState.Expired));
    }

    [Test]
    public void A_certificate_outlives_its_service_until_a_week_after_its_expiry()
    {
        var (service, chain) = Issued();
        _plane.Undeploy(service);
        Assert.That((_plane.Plan().DueAt, State), Is.EqualTo((_plane.Now.AddDays(97), CertificateState.Unused)));
        _plane.Deploy(Spec(Host));
        Assert.That((_plane.Plan().Orders.Count(), _plane.Served(service)), Is.EqualTo((0, chain)));
        _plane.Undeploy(service);
        _plane.Advance(TimeSpan.FromDays(97));
        _plane.Plan();
        Assert.That(Row, Is.Null);
    }

    [Test]
    public void The_previous_source_is_served_until_the_next_has_a_certificate()
    {
        _plane.PutSecret("tls", TestAuthority.Bundle(Host));
        var service = _plane.Deploy(Spec(Host, secrets: "tls"));
        _plane.Plan();
        var own = _plane.Served(service);
        _plane.Deploy(Spec(Host));
        var order = _plane.Plan().Orders.Single();
        Assert.That(_plane.Served(service), Is.Not.Null.And.EqualTo(own));
        _plane.Issue(order);
        var ordered = _plane.Served(service);
        _plane.Deploy(Spec(Host, "internal"));
        _plane.Issue(_plane.Plan().ToSign.Single());
        _plane.Deploy(Spec(Host));
        Assert.That((_plane.Plan().Orders.Count(), _plane.Served(service)), Is.EqualTo((0, ordered)));
    }

    [Test]
    public void A_certificate_from_a_secret_never_passes_to_another_namespace()
    {
        _plane.PutSecret("tls", TestAuthority.Bundle(Host), "blue");
        var blue = _plane.Deploy(Spec(Host, secrets: "tls", space: "blue"));
        _plane.Plan();
        Assert.That(CertificateStatuses.Of(_plane.State.In(""), Host, _plane.Now).Issuer, Is.Empty);
        _plane.Undeploy(blue);
        var next = _plane.Deploy(Spec(Host));
        Assert.That(_plane.Served(next), Is.Null);
        _plane.Plan();
        Assert.That((Row.Current, Row.Namespace), Is.EqualTo(((IssuedCertificate?)null, "")));
    }

    [Test]
    public void Staging_certificates_are_replaced_but_replace_no_others()
    {
        _plane.UseDirectory(AcmeSettings.LetsEncryptStaging);
        Issued();
        _plane.UseDirectory(AcmeSettings.LetsEncrypt);
        _plane.Issue(_plane.Plan().Orders.Single());
        _plane.UseDirectory(AcmeSettings.LetsEncryptStaging);
        Assert.That(_plane.Plan().Orders, Is.Empty);
    }

    [Test]
    public void A_namespace_at_its_limit_waits_while_renewals_and_other_namespaces_continue()
    {
        Issued();
        _plane.Advance(TimeSpan.FromDays(60) - TimeSpan.FromHours(1));
        var many = _plane.Deploy(Spec(string.Join(',', Enumerable.Range(0, CertificatePlan.MaxAttempts).Select(n => $"h{n}.{Host}")), name: "many"));
        foreach (var row in _plane.Plan().Orders)
            _plane.Fail(row);
        _plane.Undeploy(many);
        _plane.Advance(TimeSpan.FromHours(1));
        _plane.Deploy(Spec($"late.{Host}", name: "late"));
        _plane.Deploy(Spec($"blue.{Host}", space: "blue"));
        Assert.That(_plane.Plan().Orders.Select(row => row.Host), Is.EqualTo([Host, $"blue.{Host}"]));
        Assert.That(_plane.State.Row($"late.{Host}")!.Failure!.Error, Does.Contain("limit of 100 orders"));
        _plane.Advance(TimeSpan.FromHours(2));
        Assert.That(_plane.Plan().Orders.Count(), Is.EqualTo(3));
    }

    [Test]
    public void A_namespace_keeps_a_limited_number_of_unused_certificates()
    {
        foreach (var suffix in "ab")
        {
            _plane.Deploy(Spec(string.Join(',', Enumerable.Range(0, 500).Select(n => $"{suffix}{n}.test"))));
            foreach (var row in _plane.Plan().ToSign)
                _plane.Issue(row);
        }
        _plane.Undeploy(_plane.State.ServiceNamed("web")!);
        _plane.Plan();
        Assert.That(_plane.State.All(StoredKinds.Certificates), Has.Count.EqualTo(CertificatePlan.MaxUnused));
    }

    [Test]
    public void Random_histories_settle_and_never_send_a_reserved_name_to_the_default_CA([Seeds(10)] int seed)
    {
        var random = new Random(seed);
        string[] hosts = [Host, $"*.{Host}", "app.test", "example.com", "app"], modes = ["auto", "acme", "internal", "off"];
        string[] directories = [AcmeSettings.LetsEncrypt, AcmeSettings.LetsEncryptStaging, CertificatePlane.Directory];
        _plane.PutSecret("tls", TestAuthority.Bundle(hosts), "blue");
        T Any<T>(params T[] values) => values[random.Next(values.Length)];
        void Deploy(ServiceSpec spec)
        {
            var hostsInUse = _plane.State.Services.Values.Where(other => (other.Namespace, other.Spec.Name) != (spec.Namespace, spec.Name))
                .SelectMany(other => CertificateSources.HostsOf(other.Spec)).ToArray();
            var host = CertificateSources.HostsOf(spec).Single();
            if (!hostsInUse.Any(other => DomainName.Covers(other, host) || DomainName.Covers(host, other)))
                _plane.Deploy(spec);
        }
        for (var step = 0; step < 200; step++)
        {
            Any<Action>(
                () => Deploy(Spec(Any(hosts), Any(modes), "", Any("", "blue"), Any("a", "b"))),
                () => Deploy(Spec(Any(hosts), "auto", "tls", "blue", Any("a", "b"))),
                () => _plane.UseDirectory(Any(directories)),
                () => _plane.Advance(TimeSpan.FromHours(Any(0.1, 5, 1000))))();
            var plan = _plane.Plan();
            Assert.That(plan.DueAt ?? DateTimeOffset.MaxValue, Is.GreaterThan(_plane.Now));
            var isDefault = CertificateSources.SettingsOf(_plane.State).DirectoryUrl != CertificatePlane.Directory;
            foreach (var row in plan.Orders.Concat(plan.RenewalChecks))
                Assert.That(DomainName.IsWildcard(row.Host) || (isDefault && row.Host != Host), Is.False, row.Host);
            foreach (var service in _plane.State.In("").Services.Values)
                Assert.That(_plane.Served(service) ?? "", Does.Not.Contain("BEGIN"), "only blue has a real certificate");
            foreach (var row in plan.Orders.Concat(plan.ToSign))
                if (row.Source == CertificateSource.Acme && random.Next(3) == 0)
                    _plane.Fail(row);
                else
                    _plane.Issue(row);
        }
    }

    [Test]
    public void Every_accepted_host_fits_in_a_certificate()
    {
        var start = string.Concat(Enumerable.Repeat(new string('a', 63) + ".", 3));
        string[] names =
        [
            .. Enumerable.Range(58, 6).Select(length => start + new string('b', length)),
            "xn--a.test", "xn--.test", "ab--c.test", "1.2.3.test", "bücher.test", "אב.test", "ß.test", new string('c', 59) + ".test",
        ];
        string[] hosts = [.. names.Concat(names.Select(name => $"*.{name}")).Select(DomainName.Parse).OfType<string>()];
        Assert.That(hosts.Where(DomainName.IsWildcard).Max(host => host.Length), Is.EqualTo(253));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var ca = InternalAuthority.Create(_plane.Now);
        foreach (var host in hosts)
            Assert.That(PemCertificate.Parse(InternalAuthority.Issue(ca, host, key, _plane.Now)).Names, Is.EqualTo([host]));
    }

    [TestCase(503, null, 0, 60)]
    [TestCase(503, null, 48, 60)]
    [TestCase(503, 2, 48, 30)]
    [TestCase(429, 2, 48, 2880)]
    [TestCase(429, null, 0, 1440)]
    [TestCase(403, null, 48, 1440)]
    [TestCase(403, -1, 0, 60)]
    [TestCase(403, -31 * 24, 0, 1440)]
    public void The_longest_wait_depends_on_the_error_and_the_expiry(int status, int? hoursLeft, int retryAfterHours, int minutes)
    {
        var row = new DomainCertificate
        {
            Host = Host, Failure = new() { Error = "earlier", Count = 10 },
            Current = hoursLeft is { } hours ? new() { Source = CertificateSource.Acme, NotAfter = _plane.Now.AddHours(hours) } : null,
        };
        var error = new AcmeResponse(status, """{"type":"urn:ietf:params:acme:error:any"}""", "", TimeSpan.FromHours(retryAfterHours)).ToException();
        Assert.That(CertificateTransitions.Failed(row, error, null, AcmeSettings.Default, _plane.Now).Failure!.RetryAt, Is.EqualTo(_plane.Now.AddMinutes(minutes)));
    }

    [Test]
    public void An_order_is_dropped_after_its_own_third_failure()
    {
        _plane.Deploy(Spec(Host));
        _plane.Fail(_plane.Plan().Orders.Single());
        _plane.Apply(Change.Update(Row with { Order = new() { DirectoryUrl = AcmeSettings.LetsEncrypt, Url = "order", PrivateKey = "" } }));
        for (var failures = 1; failures <= 3; failures++)
        {
            _plane.Fail(Row, new AcmeException("stuck") { IsTransient = true });
            Assert.That(Row.Order is null, Is.EqualTo(failures == 3));
        }
    }

    [Test]
    public void Early_retries_stop_after_four_orders_in_an_hour()
    {
        _plane.Deploy(Spec(Host));
        _plane.Plan();
        var start = _plane.Now;
        for (var attempts = 1; attempts <= 4; attempts++)
        {
            _plane.Apply(Change.Update(CertificateTransitions.Failed(
                CertificateTransitions.WithAttempt(Row, _plane.Now), new AcmeException("refused"), "wrong record", AcmeSettings.Default, _plane.Now)));
            Assert.That(_plane.Plan().Unreachable, Has.Count.EqualTo(attempts < 4 ? 1 : 0));
            _plane.Advance(TimeSpan.FromMinutes(1));
        }
        Assert.That(_plane.Plan().DueAt, Is.EqualTo(start.AddHours(1)));
        _plane.Advance(start.AddHours(1) - _plane.Now);
        Assert.That(_plane.Plan().Unreachable, Has.Count.EqualTo(1));
    }

    [Test]
    public void The_limit_is_reported_together_with_an_earlier_error()
    {
        _plane.Deploy(Spec(Host));
        _plane.Fail(_plane.Plan().Orders.Single() with { Attempts = [.. Enumerable.Repeat(_plane.Now, CertificatePlan.MaxAttempts)] });
        _plane.Advance(TimeSpan.FromMinutes(1));
        Assert.That(_plane.Plan().Orders, Is.Empty);
        Assert.That(Row.Failure!.Error, Does.Contain("limit of 100 orders").And.EndWith("last error: refused"));
        _plane.Advance(CertificateTransitions.AttemptWindow);
        Assert.That(_plane.Plan().Orders.Single().Failure!.Count, Is.EqualTo(1));
    }

    [Test]
    public void Staging_replaces_a_trusted_certificate_only_after_its_expiry()
    {
        Issued();
        _plane.UseDirectory(AcmeSettings.LetsEncryptStaging);
        _plane.Advance(TimeSpan.FromDays(60));
        Assert.That((_plane.Plan().Orders.Count(), _plane.Plan().DueAt), Is.EqualTo((0, _plane.Now.AddDays(30))));
        Assert.That(Row.Failure!.Error, Does.Contain("--acme-directory production"));
        _plane.Advance(TimeSpan.FromDays(30));
        _plane.Issue(_plane.Plan().Orders.Single());
        Assert.That(State, Is.EqualTo(CertificateState.Staging));
    }

    [Test]
    public void Only_ordered_certificates_outlive_their_namespace()
    {
        foreach (var (host, source) in new[] { (Host, CertificateSource.Acme), ("a.test", CertificateSource.Internal), ("b.test", CertificateSource.Secret) })
            _plane.Apply(Change.Create(new DomainCertificate
            {
                Host = host, Namespace = "removed", Source = source, Current = new() { Source = source, NotAfter = _plane.Now.AddDays(1) },
            }));
        _plane.Plan();
        Assert.That(_plane.State.All(StoredKinds.Certificates).Values.Single().Host, Is.EqualTo(Host));
        _plane.Advance(TimeSpan.FromDays(1));
        _plane.Plan();
        Assert.That(Row, Is.Null);
    }

    [Test]
    public void An_unused_certificate_may_never_expire()
    {
        _plane.Apply(Change.Create(new DomainCertificate
        {
            Host = Host, Current = new() { Source = CertificateSource.Acme, NotAfter = DateTimeOffset.MaxValue },
        }));
        Assert.That(_plane.Plan().DueAt, Is.EqualTo(DateTimeOffset.MaxValue));
    }

    private (Service Service, string? Chain) Issued()
    {
        var service = _plane.Deploy(Spec(Host));
        _plane.Issue(_plane.Plan().Orders.Single());
        return (service, _plane.Served(service));
    }
}
