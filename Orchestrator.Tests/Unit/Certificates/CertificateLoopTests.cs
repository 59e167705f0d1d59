using System.Buffers.Text;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Orchestrator.Control.Certificates;
using Orchestrator.Control.Store;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;
using Orchestrator.Manager.Leader.Certificates;
using Orchestrator.Tests.Support.Certificates;
using static Orchestrator.Tests.Support.Certificates.CertificatePlane;

namespace Orchestrator.Tests.Unit.Certificates;

[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
public sealed class CertificateLoopTests : IAsyncDisposable
{
    private const string Host = "shop.example.com";

    private readonly FakeTimeProvider _clock = new();
    private FakeAcme _ca = null!;
    private CertificateRig _rig = null!;

    [SetUp]
    public async Task StartAsync()
    {
        _clock.Set(TimeProvider.System.GetUtcNow() - _clock.GetUtcNow());
        _ca = new FakeAcme(_clock);
        _rig = new CertificateRig(await ApiHost.StartManagerAsync(), _clock, _ => _ca);
        await _rig.OutputAsync($"certificate settings --acme-directory {CertificatePlane.Directory} --acme-email a@example.com");
        _rig.Lead();
    }

    public async ValueTask DisposeAsync()
    {
        await _rig.DisposeAsync();
        _ca.Dispose();
    }

    [Test]
    [Category("Slow")]
    public async Task Many_hosts_share_one_account_and_a_limited_number_of_orders_run_at_once()
    {
        var release = new TaskCompletionSource();
        _ca.After = (step, ct) => step == "new-order" ? release.Task.WaitAsync(ct) : Task.CompletedTask;
        string[] hosts = [.. Enumerable.Range(0, AcmeJobs.MaxJobs + 4).Select(n => $"h{n}.example.com")];
        await _rig.DeployAsync(Spec(string.Join(',', hosts)));
        await Eventually.True("parallel orders", () => _ca.Count("new-order") >= AcmeJobs.MaxJobs);
        await _rig.DeployAsync(Spec("app.test", name: "private"));
        await _rig.IssuedAsync("app.test");
        Assert.That(_ca.Count("new-order"), Is.EqualTo(AcmeJobs.MaxJobs));
        release.SetResult();
        foreach (var host in hosts)
            await _rig.IssuedAsync(host);
        Assert.That((_ca.Count("new-account"), _ca.Issued.Count), Is.EqualTo((1, hosts.Length)));
    }

    [TestCase("new-account")]
    [TestCase("new-order")]
    [TestCase("challenge")]
    [TestCase("finalize")]
    [TestCase("certificate")]
    public async Task A_leader_change_after_any_step_yields_one_certificate(string last)
    {
        _ca.After = (step, ct) => step == last ? Task.Delay(Timeout.InfiniteTimeSpan, _clock, ct) : Task.CompletedTask;
        await _rig.DeployAsync(Spec(Host));
        await _rig.UntilAsync(Host, _ => _ca.Count(last) > 0);
        await _rig.ResignAsync();
        _ca.After = (_, _) => Task.CompletedTask;
        _rig.Lead();
        var issued = await _rig.IssuedAsync(Host);
        Assert.That(_ca.Issued, Is.EqualTo([issued.Chain]));
        using var pair = X509Certificate2.CreateFromPem(issued.Chain, issued.PrivateKey);
        Assert.That(pair.MatchesHostname(Host));
    }

    [Test]
    public async Task An_order_continues_after_an_outage_of_the_CA()
    {
        _ca.Intercept = (step, _) => step == "certificate" ? FakeAcme.Problem(503, "serverInternal") : null;
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.FailedAsync(Host)).Error, Is.EqualTo("the CA responded with status 503: as the test wants (serverInternal)"));
        _ca.Intercept = (_, _) => null;
        await _rig.UntilAsync(Host, row => row is { Current: not null, Failure: null }, stepSeconds: 2);
        Assert.That((_ca.Count("new-order"), _ca.Issued.Count), Is.EqualTo((1, 1)));
    }

    [TestCase("directory")]
    [TestCase("nonce")]
    [TestCase("new-order")]
    [Category("Slow")]
    public async Task A_request_that_the_CA_throttles_briefly_is_no_failure(string throttled)
    {
        _ca.Intercept = (step, _) => step == throttled && _ca.Count(step) < 3 ? FakeAcme.Problem(503, "rateLimited", 1) : null;
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.UntilAsync(Host, row => row is not { Current: null, Failure: null })).Failure, Is.Null);
    }

    [Test]
    public async Task A_challenge_that_the_previous_leader_started_is_awaited()
    {
        _ca.IsChallengeRunning = true;
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.UntilAsync(Host, row => row is not { Current: null, Failure: null })).Failure, Is.Null);
    }

    [Test]
    public async Task An_order_continues_after_the_log_was_unavailable()
    {
        _ca.After = (step, _) =>
        {
            if (step == "certificate")
                _rig.Host.Proposer.Failure = _ca.Count(step) == 1 ? new ProposalException(ProposalFailure.Overloaded, "busy") : null;
            else if (step == "directory")
                _rig.Host.Proposer.Failure = null;
            return Task.CompletedTask;
        };
        await _rig.DeployAsync(Spec(Host));
        await _rig.IssuedAsync(Host);
        Assert.That((_ca.Count("certificate"), _ca.Issued.Count), Is.EqualTo((2, 1)));
    }

    [Test]
    public async Task A_bad_nonce_is_retried_with_the_new_one_and_a_valid_authorization_is_skipped()
    {
        _ca.IsPreauthorized = true;
        _ca.Intercept = (step, _) => step == "finalize" && _ca.Count(step) < 4 ? FakeAcme.Problem(400, "badNonce") : null;
        await _rig.DeployAsync(Spec(Host));
        await _rig.IssuedAsync(Host);
        Assert.That((_ca.Count("nonce"), _ca.Count("challenge")), Is.EqualTo((1, 0)));
    }

    [TestCase(7, 7)]
    [TestCase(86400, 60)]
    public async Task Polling_obeys_Retry_After_up_to_a_minute(int demanded, int waited)
    {
        _ca.Intercept = (step, _) =>
        {
            if (step != "order" || _ca.Count(step) > 1)
                return null;
            var response = FakeAcme.Json(new { status = "processing" });
            response.Headers.RetryAfter = new(TimeSpan.FromSeconds(demanded));
            return response;
        };
        await _rig.DeployAsync(Spec(Host));
        await _clock.UntilTimerAsync(TimeSpan.FromSeconds(waited));
        Assert.That(_ca.Count("order"), Is.EqualTo(1));
    }

    [Test]
    public async Task A_rate_limit_sets_the_next_attempt_and_renew_does_not_shorten_it()
    {
        _ca.Intercept = (step, _) => step == "new-order" ? FakeAcme.Problem(429, "rateLimited", 3 * 86400) : null;
        await _rig.DeployAsync(Spec(Host));
        var failure = await _rig.FailedAsync(Host);
        Assert.That(failure.RetryAt, Is.EqualTo(failure.At.AddDays(3)));
        Assert.That((await _rig.RunAsync($"certificate renew {Host}")).Error, Does.Contain("rate limit lasts until"));
        Assert.That(await _rig.OutputAsync("certificate ls"), Does.Match($"{Host} +acme +failing +in [0-9]+ [a-z]+ +the CA responded"));
    }

    [Test]
    public async Task A_failing_self_check_delays_the_order_but_does_not_forbid_it()
    {
        (_rig.Hint, var start) = ("behind NAT", _clock.GetUtcNow());
        await _rig.DeployAsync(Spec(Host));
        var row = await _rig.UntilAsync(Host, one => one.Current is not null, stepSeconds: 0.5);
        Assert.That(row.Attempts.Single(), Is.GreaterThanOrEqualTo(start + AcmeWork.SelfCheckTimeout));
    }

    [Test]
    public async Task A_corrected_DNS_record_ends_the_backoff()
    {
        (_rig.Hint, _ca.IsReachable) = ("wrong record", false);
        await _rig.DeployAsync(Spec(Host));
        var failure = await _rig.FailedAsync(Host, stepSeconds: 0.5);
        Assert.That(failure.Error, Is.EqualTo("wrong record; the CA could not validate the domain: Timeout"));
        await _rig.Host.ApplyAsync(Change.Update(
            _rig.Host.State.Row(Host)! with { Failure = failure with { RetryAt = failure.At.AddDays(1) } }));
        (_rig.Hint, _ca.IsReachable) = (null, true);
        var row = await _rig.UntilAsync(Host, one => one.Current is not null, stepSeconds: 0.5);
        Assert.That(row.Failure, Is.Null);
    }

    [Test]
    public async Task Without_renewal_information_a_certificate_is_renewed_with_a_third_left()
    {
        await _rig.DeployAsync(Spec(Host));
        var first = await _rig.IssuedAsync(Host);
        Assert.That(first.RenewAt, Is.EqualTo(first.NotAfter.AddDays(-30)));
        await JumpAsync(first.RenewAt!.Value.AddSeconds(-1));
        await _rig.IssuedAsync(Host, first);
        Assert.That(_ca.Requests.Where(request => request.Payload?["replaces"] is not null), Is.Empty);
    }

    [TestCase(false)]
    [TestCase(true)]
    public async Task The_CA_moves_the_renewal_and_may_refuse_the_replacement(bool isRefused)
    {
        _ca.Window = _clock.GetUtcNow().AddDays(50);
        await _rig.DeployAsync(Spec(Host));
        var first = (await _rig.UntilAsync(Host, row => row.Current is { HasRenewalWindow: true })).Current!;
        Assert.That(first.RenewAt, Is.EqualTo(_ca.Window.Value.AddMinutes(30)));
        var id = $"AQID.{Base64Url.EncodeToString(Convert.FromHexString(first.Serial))}";
        Assert.That(_ca.LastRenewalId, Is.EqualTo(id).And.StartWith("AQID.AI"));

        _ca.Window = _clock.GetUtcNow().AddDays(-1);
        _ca.Intercept = (_, payload) => isRefused && payload?["replaces"] is not null ? FakeAcme.Problem(409, "alreadyReplaced") : null;
        await JumpAsync(first.RenewalCheckAt!.Value);
        var row = await _rig.UntilAsync(Host, one => one.Current is { HasRenewalWindow: true } current && current.Serial != first.Serial);
        Assert.That(
            _ca.Requests.Where(request => request.Step == "new-order").Select(request => (string?)request.Payload!["replaces"]),
            Is.EqualTo(isRefused ? [null, id, null] : new[] { null, id }));
        Assert.That(row.Current!.RenewAt, Is.EqualTo(row.Attempts[^1].AddHours(1)), "a window in the past causes no loop");
    }

    [Test]
    public async Task A_lost_account_is_registered_again_and_a_new_email_is_sent()
    {
        await _rig.DeployAsync(Spec(Host));
        var first = await _rig.IssuedAsync(Host);
        await _rig.OutputAsync("certificate settings --acme-email b@example.com");
        _ca.Intercept = (step, _) => step == "new-order" && _ca.Count("new-account") == 1 ? FakeAcme.Problem(400, "accountDoesNotExist") : null;
        await _rig.OutputAsync($"certificate renew {Host}");
        await _rig.FailedAsync(Host);
        Assert.That(_ca.Requests.Single(request => request.Step == "account").Payload!.ToJsonString(), Does.Contain("mailto:b@example.com"));
        await _rig.OutputAsync($"certificate renew {Host}");
        await _rig.IssuedAsync(Host, first);
    }

    [TestCase("directory", "<html>", "does not lead to an ACME directory")]
    [TestCase("directory", """{"newOrder":"x","newNonce":"http://ca.test/nonce"}""", "lacks a required https URL")]
    [TestCase("directory", """{"newOrder":"x","meta":{"externalAccountRequired":true}}""", "--acme-eab-key-id")]
    [TestCase("new-order", "{}", "no Location header")]
    [TestCase("order", """{"status":7}""", "no status for the order")]
    [TestCase("authorization", "<html>", "no status for the authorization")]
    [TestCase("order", """{"status":"invalid","error":{"detail":"\ud800"}}""", "invalidated the order")]
    [TestCase("authorization", """{"status":"pending","challenges":[1,{"type":"dns-01"}]}""", "no HTTP-01 challenge")]
    [TestCase("certificate", "[]", "no usable certificate chain")]
    [TestCase("certificate", null, "for another key or name")]
    public async Task A_wrong_response_is_a_failure_with_a_reason(string step, string? body, string error)
    {
        _ca.Intercept = (one, _) => one == step ? FakeAcme.Json(body ?? TestAuthority.Leaf(TestAuthority.NewKey(), Host)) : null;
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.FailedAsync(Host)).Error, Does.Contain(error));
    }

    [TestCase("app.test", "app.test")]
    [TestCase("*.app.test", "a.app.test")]
    [TestCase("a-name-of-more-than-sixty-four-characters.does-not-fit-a-common-name.test", null)]
    public async Task The_internal_CA_signs_and_renews_private_names(string host, string? requested)
    {
        Assert.That((await _rig.RunAsync("certificate ca")).Error, Does.Contain("no internal CA yet"));
        await _rig.DeployAsync(Spec(host));
        var first = await _rig.IssuedAsync(host);
        using var root = X509Certificate2.CreateFromPem(await _rig.OutputAsync("certificate ca"));
        await JumpAsync(first.RenewAt!.Value);
        var second = await _rig.IssuedAsync(host, first);
        using var leaf = X509Certificate2.CreateFromPem(second.Chain, second.PrivateKey);
        using var chain = new X509Chain();
        chain.ChainPolicy = new()
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, CustomTrustStore = { root }, RevocationMode = X509RevocationMode.NoCheck,
            VerificationTime = _clock.GetUtcNow().UtcDateTime, DisableCertificateDownloads = true,
        };
        Assert.That(chain.Build(leaf) && leaf.MatchesHostname(requested ?? host));
        Assert.That(_ca.Requests, Is.Empty);
        Assert.That(ServedCertificates.Thumbprint(_rig.Host.State), Is.Empty);
    }

    [Test]
    public async Task Keys_are_in_the_state_image_but_in_no_response_or_event()
    {
        const string eab = "c2VjcmV0LWhtYWMta2V5";
        await _rig.OutputAsync("certificate settings --acme-eab-key-id kid --acme-eab-key-file -", $"{eab}\r\n");
        await _rig.DeployAsync(Spec($"{Host},app.test"));
        var issued = await _rig.IssuedAsync(Host);
        await _rig.IssuedAsync("app.test");
        _ca.IsReachable = false;
        await _rig.OutputAsync($"certificate renew {Host.ToUpperInvariant()}");
        await _rig.FailedAsync(Host);
        const string labels = $$"""{host="{{Host}}",source="acme"}""";
        Assert.That((await _rig.Host.GetAsync("/metrics")).Body, Does.Contain($"swarmnet_certificate_failures{labels} 1\n")
            .And.Contain($"swarmnet_certificate_expiry_timestamp_seconds{labels} {issued.NotAfter.ToUnixTimeSeconds()}\n"));
        _ca.IsReachable = true;
        await _rig.OutputAsync($"certificate renew {Host}");
        await _rig.IssuedAsync(Host, issued);

        var shown = new StringBuilder();
        foreach (var line in $"ls --format json|inspect {Host} app.test|inspect --pretty {Host}|ca|settings|settings -f json".Split('|'))
            shown.Append(await _rig.OutputAsync($"certificate {line}"));
        var events = new List<string>();
        for (var next = _rig.Host.State.Events.FirstAfter(EventCursor.Start); next is not null; next = _rig.Host.State.Events.FirstAfter(next.Cursor))
        {
            shown.AppendJoin(' ', next.Attributes.Values);
            if (next.Subject == Host)
                events.Add($"{next.Type}.{next.Action}");
        }
        Assert.That(string.Join(' ', events), Is.EqualTo("certificate.issue certificate.fail certificate.renew"));
        Assert.That(shown.ToString(), Does.Contain("Test Intermediate").And.Not.Contain("PRIVATE").And.Not.Contain(eab));
        var image = Encoding.Latin1.GetString(RecordSerializer.Serialize(SerializedState.Of(_rig.Host.State)));
        Assert.That(image.AsSpan().Count("BEGIN PRIVATE KEY"), Is.EqualTo(4), "two hosts, the account and the internal CA");
    }

    [Test]
    public async Task A_deployer_sees_only_the_certificates_of_the_own_namespace()
    {
        await _rig.Host.CreateNamespaceAsync("blue");
        var user = await _rig.Host.CreateUserAsync("dev", "deployer:blue");
        await _rig.DeployAsync(Spec("app.test"));
        await _rig.DeployAsync(Spec("blue.test", space: "blue", name: "blue"));
        await _rig.IssuedAsync("app.test");
        await _rig.IssuedAsync("blue.test");
        Assert.That((await user.GetAsync("/swarmnet/v1/certificates")).Body, Does.Contain("blue.test").And.Not.Contain("app.test"));
        TestUsers.Expect(404, await user.GetAsync("/swarmnet/v1/certificates/app.test"));
        TestUsers.Expect(404, await user.PostAsync("/swarmnet/v1/certificates/app.test/renew", ""));
        TestUsers.Expect(204, await user.PostAsync("/swarmnet/v1/certificates/blue.test/renew", ""));
        TestUsers.Expect(403, await user.PostAsync("/swarmnet/v1/acme", "{}"));
    }

    [TestCase("--acme-directory http://ca.test/dir", "", "use an https URL")]
    [TestCase("--acme-email nobody", "", "invalid ACME email")]
    [TestCase("--acme-root -", "text", "neither a PEM certificate")]
    [TestCase("--acme-eab-key-id kid", "", "both a key ID and a key")]
    [TestCase("--acme-eab-key-id kid --acme-eab-key-file -", "not*base64", "invalid EAB key")]
    public async Task A_wrong_setting_changes_nothing(string flags, string input, string error)
    {
        var before = CertificateSources.SettingsOf(_rig.Host.State);
        Assert.That((await _rig.RunAsync($"certificate settings {flags}", input)).Error, Does.Contain(error));
        Assert.That(CertificateSources.SettingsOf(_rig.Host.State), Is.SameAs(before));
    }

    [Test]
    public async Task Another_directory_does_not_inherit_the_root_or_the_binding()
    {
        await _rig.OutputAsync("certificate settings --acme-root -", TestAuthority.Root);
        await _rig.OutputAsync("certificate settings --acme-eab-key-id kid --acme-eab-key-file -", "YWJj");
        await _rig.OutputAsync("certificate settings --acme-directory staging");
        var settings = CertificateSources.SettingsOf(_rig.Host.State);
        Assert.That(settings, Is.EqualTo(
            new AcmeSettings { Meta = settings.Meta, DnsDomains = settings.DnsDomains, DirectoryUrl = AcmeSettings.LetsEncryptStaging, Email = "a@example.com" }));
    }

    [Test]
    public async Task A_failed_signature_is_stored_and_retried()
    {
        var ca = InternalAuthority.Create(_clock.GetUtcNow());
        await _rig.Host.ApplyAsync(Change.Create(ca with { PrivateKey = "damaged" }));
        await _rig.DeployAsync(Spec($"app.test,{Host}"));
        var failure = await _rig.FailedAsync("app.test", stepSeconds: 0);
        Assert.That(failure.Error, Does.StartWith("the internal CA cannot sign"));
        await _rig.IssuedAsync(Host);
        await _rig.Host.ApplyAsync(Change.Update(_rig.Host.State.All(StoredKinds.InternalCas).Values.Single() with { PrivateKey = ca.PrivateKey }));
        var row = await _rig.UntilAsync("app.test", one => one.Current is not null, stepSeconds: 5);
        Assert.That(row.Meta.UpdatedAt, Is.GreaterThanOrEqualTo(failure.At.AddMinutes(1)));
    }

    [Test]
    public async Task A_row_that_breaks_the_plan_does_not_end_the_loop()
    {
        await _rig.Host.ApplyAsync(Change.Create(new DomainCertificate { Host = "damaged.test", Attempts = [DateTimeOffset.MaxValue] }));
        await _clock.UntilTimerAsync(TimeSpan.FromMinutes(1));
        await _rig.Host.ApplyAsync(Change.Delete(_rig.Host.State.Row("damaged.test")!));
        await _rig.DeployAsync(Spec("app.test"));
        Assert.That((await _rig.UntilAsync("app.test", row => row.Current is not null, stepSeconds: 5)).Failure, Is.Null);
    }

    [Test]
    public async Task An_unexpected_exception_in_an_order_is_a_stored_failure()
    {
        _ca.Intercept = (_, _) => throw new FormatException();
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.FailedAsync(Host)).Error, Does.Contain("unexpected FormatException"));
    }

    [TestCase("invalid", true, 2)]
    [TestCase("pending", true, 2)]
    [TestCase("processing", true, null)]
    [TestCase("processing", false, null)]
    [Category("Slow")]
    public async Task A_validation_fails_although_the_authorization_stays_pending(string status, bool hasError, int? fetches)
    {
        _ca.Intercept = (step, _) => step != "authorization" || _ca.Count("challenge") == 0 ? null : FakeAcme.Json(new
        {
            status = "pending", challenges = new[] { new { type = "http-01", status, error = hasError ? new { detail = "refused" } : null } },
        });
        _ca.After = (step, _) =>
        {
            _rig.Hint = "wrong record";
            return Task.CompletedTask;
        };
        await _rig.DeployAsync(Spec(Host));
        var row = await _rig.UntilAsync(Host, one => one.Failure is not null, stepSeconds: fetches is null ? 2 : 0.1);
        Assert.That(row.Failure!.Error, Is.EqualTo($"wrong record; the CA could not validate the domain{(hasError ? ": refused" : " in time")}"));
        Assert.That(row.Order, Is.Null);
        Assert.That(_ca.Count("authorization"), fetches is null ? Is.GreaterThan(2) : Is.EqualTo(fetches));
    }

    [Test]
    public async Task A_challenge_request_that_hangs_is_a_failed_validation()
    {
        _ca.After = (step, ct) => step == "challenge" ? Task.Delay(Timeout.InfiniteTimeSpan, _clock, ct) : Task.CompletedTask;
        await _rig.DeployAsync(Spec(Host));
        await Eventually.True("the challenge", () => _ca.Count("challenge") > 0);
        Assert.That((await _rig.FailedAsync(Host, stepSeconds: 5)).Error, Does.Contain("could not validate the domain in time"));
    }

    [Test]
    public async Task A_Retry_After_from_before_the_challenge_is_ignored()
    {
        _ca.Intercept = (step, _) =>
        {
            if (step != "authorization" || _ca.Count(step) > 1)
                return null;
            var response = FakeAcme.Json(
                """{"status":"pending","challenges":[{"type":"http-01","status":"pending","url":"https://ca.test/challenge/0"}]}""");
            response.Headers.RetryAfter = new(TimeSpan.FromDays(1));
            return response;
        };
        await _rig.DeployAsync(Spec(Host));
        await _clock.UntilTimerAsync(TimeSpan.FromMilliseconds(100));
        Assert.That(_ca.Count("challenge"), Is.EqualTo(1));
    }

    [TestCase("order", 403, "<html>")]
    [TestCase("certificate", 404, """{"type":"urn:ietf:params:acme:error:malformed"}""")]
    [TestCase("certificate", 200, "<html>")]
    public async Task A_finalized_order_is_kept_after_a_failure_until_a_user_renews(string step, int status, string body)
    {
        _ca.Intercept = (one, _) => one == step && _ca.Count("finalize") == 1 && _ca.Count("new-order") == 1
            ? new((System.Net.HttpStatusCode)status) { Content = new StringContent(body) }
            : null;
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.UntilAsync(Host, row => row.Failure is not null)).Order, Is.Not.Null);
        await _rig.OutputAsync($"certificate renew {Host}");
        await _rig.IssuedAsync(Host);
        Assert.That(_ca.Count("new-order"), Is.EqualTo(2));
    }

    [Test]
    public async Task A_refused_contact_stops_only_a_registration_and_uses_up_no_order()
    {
        _ca.Intercept = (step, payload) => step is "account" or "new-account" && !payload!.ToJsonString().Contains("b@", StringComparison.Ordinal)
            ? FakeAcme.Problem(400, "invalidContact")
            : null;
        await _rig.DeployAsync(Spec(Host));
        Assert.That((await _rig.FailedAsync(Host)).Error, Does.Contain("--acme-email"));
        Assert.That(_rig.Host.State.Row(Host)!.Attempts, Is.Empty);
        await _rig.OutputAsync("certificate settings --acme-email b@example.com");
        var first = await _rig.IssuedAsync(Host);
        await _rig.OutputAsync("certificate settings --acme-email c@example.com");
        await _rig.OutputAsync($"certificate renew {Host}");
        await _rig.IssuedAsync(Host, first);
        Assert.That((_ca.Count("account"), ServedCertificates.AccountOf(_rig.Host.State)!.Email), Is.EqualTo((1, "b@example.com")));
    }

    [Test]
    public async Task Server_errors_drop_the_replacement_only_after_three_failures()
    {
        _ca.Window = _clock.GetUtcNow().AddDays(50);
        _ca.Intercept = (_, payload) => payload?["replaces"] is null ? null : FakeAcme.Problem(500, "serverInternal");
        await _rig.DeployAsync(Spec(Host));
        var first = await _rig.IssuedAsync(Host);
        for (var failures = 1; failures <= 3; failures++)
        {
            await _rig.OutputAsync($"certificate renew {Host}");
            await _rig.UntilAsync(Host, row => row.Failure?.Count == failures);
        }
        await _rig.OutputAsync($"certificate renew {Host}");
        await _rig.IssuedAsync(Host, first);
        Assert.That(_ca.Requests.Count(request => request.Payload?["replaces"] is not null), Is.EqualTo(4));
    }

    /// <summary>Without a leader, so that no timeout of a running request fires.</summary>
    private async Task JumpAsync(DateTimeOffset time)
    {
        await _rig.ResignAsync();
        _clock.Advance(time - _clock.GetUtcNow());
        _rig.Lead();
    }
}
