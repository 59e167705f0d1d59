using System.Net;
using System.Security.Cryptography;
using Microsoft.Extensions.Logging;
using Orchestrator.Control.Certificates;
using Orchestrator.Core.Options;
using Orchestrator.Core.Security;
using Orchestrator.Manager.Leader.Certificates.Lego;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>Runs the ACME operations for one host. It stores each step, so it can be cancelled at any point.</summary>
/// <param name="registration">shared by all hosts: an account is registered once</param>
internal sealed partial class AcmeWork(
    CertificateContext context, AcmeSettings settings, AcmeAccount account, SemaphoreSlim registration, ILogger logger)
{
    /// <summary>How long an order waits for the HTTP-01 self-check, which NAT or split DNS can make fail.</summary>
    public static readonly TimeSpan SelfCheckTimeout = TimeSpan.FromSeconds(20);

    private const int MaxChainLength = 24 * 1024;
    private const int WriteAttempts = 10;

    private static readonly TimeSpan SelfCheckPeriod = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromMinutes(3);

    /// <summary>Makes one attempt to order the certificate, and stores either the certificate or the failure.</summary>
    public async Task OrderAsync(DomainCertificate cert, CancellationToken ct)
    {
        var usesDns = settings.DnsDomainOf(cert.Host) is not null;
        if (!usesDns)
            await WaitForGatewayAsync(cert.Host, ct);
        var timeout = usesDns ? LegoOrder.TimeLimit : AttemptTimeout;
        using var deadline = new Deadline(timeout, context.Time, ct);
        AcmeException error;
        try
        {
            await AttemptAsync(cert, deadline.Token);
            return;
        }
        catch (AcmeException e)
        {
            error = e;
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            error = new($"{(usesDns ? "lego" : "the CA")} did not complete the order within {timeout.Minutes} minutes")
            {
                IsTransient = true,
            };
        }
        catch (Exception e) when (e is not ProposalException && !ct.IsCancellationRequested)
        {
            LogUnexpected(logger, cert.Host, e);
            error = new($"unexpected {e.GetType().Name}: see the leader's log") { IsTransient = true };
        }
        // The ACME client reports a cancellation as a timeout, but a cancelled attempt is not a failure.
        ct.ThrowIfCancellationRequested();
        await StoreFailureAsync(cert.Host, error, ct);
        LogFailed(logger, cert.Host, error.Message);
    }

    private async Task StoreFailureAsync(string host, AcmeException error, CancellationToken ct)
    {
        // The CA has lost the account. The next attempt registers the key again.
        if (error.Type == "accountDoesNotExist" && StoredAccount is { } lost)
            await context.ProposeAsync([Change.Update(lost with { Url = "" })], ct);
        var hint = error.IsValidation ? await SelfCheckAsync(host, ct) : null;
        await UpdateAsync(
            host, stored => CertificateTransitions.Failed(stored, error, hint, settings, context.Now), ct);
    }

    /// <summary>Asks the CA when to renew the certificate (ACME Renewal Information, ARI).</summary>
    public async Task CheckRenewalAsync(DomainCertificate cert, CancellationToken ct)
    {
        AcmeResponse? response = null;
        try
        {
            using var connection = new AcmeConnection(context.CreateHandler(settings), context.Time);
            using var key = PemText.ReadKey(account.PrivateKey, "the ACME account's key");
            if (RenewalWindows.IdOf(cert.Current!) is { } id)
                response = await (await OpenAsync(connection, key, ct)).ReadRenewalInfoAsync(id, ct);
        }
        catch (AcmeException)
        {
            // The certificate keeps its renewal time.
        }
        await UpdateAsync(cert.Host, stored => stored.Current != cert.Current
            ? null
            : stored with { Current = RenewalWindows.Apply(stored, response, context.Random(), context.Now) }, ct);
    }

    /// <summary>Ends the backoff if the host's HTTP-01 challenge now reaches the gateway.</summary>
    public async Task RecheckAsync(DomainCertificate cert, CancellationToken ct)
    {
        if (await SelfCheckAsync(cert.Host, ct) is null)
            await UpdateAsync(cert.Host, stored => stored.Failure is { IsUnreachable: true } failure
                ? stored with { Failure = failure with { RetryAt = context.Now, IsUnreachable = false } }
                : null, ct);
    }

    private AcmeAccount? StoredAccount =>
        context.Store.Current.All(StoredKinds.AcmeAccounts).GetValueOrDefault(account.Key) is { } stored
        && stored.Thumbprint == account.Thumbprint ? stored : null;

    private async Task AttemptAsync(DomainCertificate cert, CancellationToken ct)
    {
        if (CertificateSources.AcmeRejection(settings, cert.Host, cert.Namespace) is { } rejection)
            throw new AcmeException(rejection);
        using var connection = new AcmeConnection(context.CreateHandler(settings), context.Time);
        using var accountKey = PemText.ReadKey(account.PrivateKey, "the ACME account's key");
        var client = await OpenAsync(connection, accountKey, ct);
        await RegisterAsync(client, ct);
        await (cert.Order is { } order
            ? CompleteOrderAsync(client, cert, order, ct)
            : StartOrderAsync(client, cert, ct));
    }

    /// <summary>The external ACME client lego solves DNS-01 challenges. Other hosts use HTTP-01.</summary>
    private async Task StartOrderAsync(AcmeClient client, DomainCertificate cert, CancellationToken ct)
    {
        // ARI: the ID of the valid certificate from this CA that the order replaces.
        var replaces = client.HasRenewalInfo && cert.Current is { } old && old.Origin == settings.DirectoryUrl
            && old.NotAfter > context.Now ? RenewalWindows.IdOf(old) : null;
        var isAttemptStored = await UpdateAsync(cert.Host, stored =>
            IsUnchanged(stored, cert) ? CertificateTransitions.WithAttempt(stored, context.Now) : null, ct);
        if (!isAttemptStored)
            return;
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        if (settings.DnsDomainOf(cert.Host) is { } domain)
        {
            var chain = await OrderByDnsAsync(cert.Host, domain, key, ct);
            await StoreAsync(client, cert, null, key.ExportPkcs8PrivateKeyPem(), chain, ct);
            return;
        }
        var order = new AcmeOrder
        {
            DirectoryUrl = settings.DirectoryUrl,
            Url = await client.CreateOrderAsync(cert.Host, replaces, cert.Failure?.Count ?? 0, ct),
            PrivateKey = key.ExportPkcs8PrivateKeyPem(),
        };
        // An order that is not stored is never finalized, so it never yields a second certificate.
        if (await UpdateAsync(cert.Host, stored => stored.Order is null ? stored with { Order = order } : null, ct))
            await CompleteOrderAsync(client, cert, order, ct);
    }

    private async Task CompleteOrderAsync(
        AcmeClient client, DomainCertificate cert, AcmeOrder order, CancellationToken ct) =>
        await StoreAsync(client, cert, order, order.PrivateKey, await client.CompleteAsync(cert.Host, order, ct), ct);

    /// <param name="order">null for DNS-01</param>
    private Task<bool> StoreAsync(
        AcmeClient client, DomainCertificate cert, AcmeOrder? order, string key, string chain, CancellationToken ct)
    {
        var issued = ValidateChain(cert.Host, key, chain)
            with { RenewalCheckAt = client.HasRenewalInfo ? context.Now : null };
        return UpdateAsync(cert.Host, stored =>
        {
            // Meanwhile, a request to renew may have dropped the order, or another namespace may have taken the host.
            var isAwaited = stored.Order == order || IsUnchanged(stored, cert);
            var isAllowed = CertificateSources.DnsRejection(settings, cert.Host, stored.Namespace) is null;
            return isAwaited && isAllowed ? CertificateTransitions.Issued(stored, issued) : null;
        }, ct);
    }

    /// <summary>The stored record has no open order, and still the certificate that this job started with.</summary>
    private static bool IsUnchanged(DomainCertificate stored, DomainCertificate atStart) =>
        stored.Order is null && stored.Current == atStart.Current;

    private Task<string> OrderByDnsAsync(string host, DnsDomain domain, ECDsa key, CancellationToken ct)
    {
        var secret = context.Store.Current.Secrets.GetValueOrDefault(domain.Secret.Value)
            ?? throw new AcmeException($"the secret of the domain {domain.Name} was removed: an administrator must "
                + "repeat 'swarmnet certificate settings --acme-dns-add'");
        return new LegoOrder(context, settings, domain, new DnsCredentials(secret)).CompleteAsync(
            StoredAccount ?? throw new AcmeException("the ACME account was replaced"),
            InternalAuthority.RequestFor(host, key).CreateSigningRequestPem(), ct);
    }

    private async Task<AcmeClient> OpenAsync(AcmeConnection connection, ECDsa key, CancellationToken ct) =>
        new(connection, await AcmeClient.ReadDirectoryAsync(connection, settings.DirectoryUrl, ct), key, context.Time);

    private async Task RegisterAsync(AcmeClient client, CancellationToken ct)
    {
        using var permit = await registration.AcquireAsync(ct);
        var stored = StoredAccount ?? throw new AcmeException("the ACME account was replaced");
        var next = await client.RegisterAsync(settings, stored, ct);
        if (next.Email != settings.Email && await TryUpdateContactAsync(client, ct))
            next = next with { Email = settings.Email };
        if (next != stored)
            await context.ProposeAsync([Change.Update(next with { Meta = next.Meta.Touched(context.Now) })], ct);
    }

    /// <summary>A failure is only logged: certificates do not depend on the contact. The next order retries.</summary>
    private async Task<bool> TryUpdateContactAsync(AcmeClient client, CancellationToken ct)
    {
        try
        {
            await client.UpdateContactAsync(settings.Email, ct);
            return true;
        }
        catch (AcmeException e) when (e.Type != "accountDoesNotExist")
        {
            LogContactKept(logger, e.Message);
            return false;
        }
    }

    private IssuedCertificate ValidateChain(string host, string key, string chain)
    {
        var now = context.Now;
        if (chain.Length > MaxChainLength || PemBundle.ParseText(chain).Certificates is not [var leaf, .. var issuers])
            throw new AcmeException("the CA sent no usable certificate chain") { IsTransient = true };
        if (leaf.PublicKey != PemBundle.ParseText(key).Keys[0].PublicKey
            || !leaf.Names.Any(name => DomainName.Covers(name, host)))
            throw new AcmeException("the CA sent a certificate for another key or name");
        if (leaf.NotAfter <= now)
            throw new AcmeException("the CA sent an expired certificate: check the leader's clock");
        var issued = leaf.ToIssued(CertificateSource.Acme, issuers, key);
        // A short-lived, backdated certificate would otherwise be due for renewal at once.
        var halfway = now + (leaf.NotAfter - now) / 2;
        return issued with
        {
            Origin = settings.DirectoryUrl, RenewAt = issued.RenewAt < halfway ? halfway : issued.RenewAt,
        };
    }

    private async Task WaitForGatewayAsync(string host, CancellationToken ct)
    {
        var until = context.Now + SelfCheckTimeout;
        while (await SelfCheckAsync(host, ct) is not null && context.Now < until)
            await Task.Delay(SelfCheckPeriod, context.Time, ct);
    }

    /// <returns>why the host's HTTP-01 challenge does not reach the gateway; null if it does</returns>
    private Task<string?> SelfCheckAsync(string host, CancellationToken ct) => context.CheckChallenge(
        host, account.Thumbprint,
        [
            .. context.Store.Current.Nodes.Values
                .Select(node => IPAddress.TryParse(node.Status.Address, out var address) ? address : null)
                .OfType<IPAddress>(),
        ], ct);

    /// <param name="change">returns null if the change no longer applies</param>
    private async Task<bool> UpdateAsync(
        string host, Func<DomainCertificate, DomainCertificate?> change, CancellationToken ct)
    {
        for (var attempt = 0; attempt < WriteAttempts; attempt++)
        {
            if (context.Store.Current.All(StoredKinds.Certificates).GetValueOrDefault(host)
                is not { Source: CertificateSource.Acme } cert || change(cert) is not { } next)
                return false;
            if (await context.ProposeAsync([Change.Update(next with { Meta = next.Meta.Touched(context.Now) })], ct))
                return true;
        }
        throw new ProposalException(ProposalFailure.Overloaded, $"the certificate of {host} keeps being modified");
    }

    [LoggerMessage(LogLevel.Warning, "cannot get a certificate for {Host}: {Error}")]
    private static partial void LogFailed(ILogger logger, string host, string error);

    [LoggerMessage(LogLevel.Warning, "cannot send --acme-email to the CA, which keeps the previous address: {Error}")]
    private static partial void LogContactKept(ILogger logger, string error);

    [LoggerMessage(LogLevel.Error, "unexpected error in the order for {Host}")]
    private static partial void LogUnexpected(ILogger logger, string host, Exception error);
}
