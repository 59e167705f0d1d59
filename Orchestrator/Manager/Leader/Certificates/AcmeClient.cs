using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Orchestrator.Core.Security;

namespace Orchestrator.Manager.Leader.Certificates;

/// <summary>An ACME (RFC 8555) client for one host and HTTP-01. Failures throw <see cref="AcmeException"/>.</summary>
internal sealed class AcmeClient(AcmeConnection connection, AcmeJson directory, ECDsa accountKey, TimeProvider time)
{
    /// <summary>After this many failures, an order that gets a 5xx response is retried without <c>replaces</c>. Until
    /// then the field is kept, because it rarely causes server errors and exempts the order from rate limits.</summary>
    private const int MaxReplaceFailures = 3;

    private static readonly TimeSpan FirstPoll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxPoll = TimeSpan.FromSeconds(3);

    /// <summary>Limits the Retry-After of a poll. Some CAs send a day for work that takes seconds.</summary>
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromMinutes(1);

    private TimeSpan _poll = FirstPoll;
    private string _accountUrl = "";

    public bool HasRenewalInfo => directory["renewalInfo"].Text.Length > 0;

    public static async Task<AcmeJson> ReadDirectoryAsync(AcmeConnection connection, string url, CancellationToken ct)
    {
        var directory = (await connection.GetAsync(url, ct)).Json;
        return directory["newOrder"].Text.Length > 0
            ? directory
            : throw new AcmeException("the directory URL does not lead to an ACME directory") { IsTransient = true };
    }

    /// <summary>Registers the key unless the account has a URL. Returns the account as the CA has it.</summary>
    public async Task<AcmeAccount> RegisterAsync(AcmeSettings settings, AcmeAccount account, CancellationToken ct)
    {
        _accountUrl = account.Url;
        if (_accountUrl.Length > 0)
            return account;
        var url = directory["newAccount"].Text;
        var request = new JsonObject { ["termsOfServiceAgreed"] = true };
        if (settings.Email.Length > 0)
            request["contact"] = ContactOf(settings.Email);
        if (settings.EabKeyId.Length > 0)
            request["externalAccountBinding"] = AcmeSignatures.ExternalAccountBinding(accountKey, settings, url);
        else if (directory["meta"]["externalAccountRequired"].IsTrue)
            throw new AcmeException("the CA requires external account binding: use 'swarmnet certificate settings "
                + "--acme-eab-key-id ID --acme-eab-key-file FILE'");
        try
        {
            _accountUrl = LocationOf(await PostAsync(url, request, ct));
        }
        catch (AcmeException e) when (e.Type is "invalidContact" or "unsupportedContact" or "invalidEmail")
        {
            throw new AcmeException(
                $"{e.Message}; set another address with 'swarmnet certificate settings --acme-email ADDRESS'");
        }
        return account with { Url = _accountUrl, Email = settings.Email };
    }

    public Task UpdateContactAsync(string email, CancellationToken ct) =>
        PostAsync(_accountUrl, new JsonObject { ["contact"] = ContactOf(email) }, ct);

    /// <param name="replaces">the id of the certificate that is renewed, or null</param>
    /// <param name="failures">consecutive failed attempts before this one</param>
    /// <returns>the order's URL</returns>
    public async Task<string> CreateOrderAsync(string host, string? replaces, int failures, CancellationToken ct)
    {
        var request = new JsonObject
        {
            ["identifiers"] = new JsonArray(new JsonObject { ["type"] = "dns", ["value"] = host }),
        };
        if (replaces is not null)
            request["replaces"] = replaces;
        try
        {
            return LocationOf(await PostAsync(directory["newOrder"].Text, request, ct));
        }
        catch (AcmeException e) when (replaces is not null && MayBeCausedByReplaces(e, failures))
        {
            // The CA may count a failed order as the replacement, or not know the certificate.
            return await CreateOrderAsync(host, null, failures, ct);
        }
    }

    /// <summary>Continues the order from whatever state it is in. Returns the chain as PEM.</summary>
    public async Task<string> CompleteAsync(string host, AcmeOrder order, CancellationToken ct)
    {
        var (isAuthorized, isFinalized) = (false, false);
        while (true)
        {
            var response = await PostAsync(order.Url, null, ct);
            switch (response.Json["status"].Text)
            {
                case "valid":
                    return await DownloadAsync(response.Json["certificate"].Text, ct);
                case "pending" when !isAuthorized:
                    await AuthorizeAsync(response.Json, ct);
                    isAuthorized = true;
                    break;
                case "ready" when !isFinalized:
                    isFinalized = true;
                    if (await FinalizeAsync(host, order, response.Json["finalize"].Text, ct) is { } finalized
                        && finalized.Json["status"].Text == "processing")
                        await WaitAsync(finalized.RetryAfter, ct);
                    break;
                case "pending" or "ready" or "processing":
                    await WaitAsync(response.RetryAfter, ct);
                    break;
                case "":
                    throw NoStatus("order");
                default:
                    throw await FailureOfAsync(response.Json, ct);
            }
        }
    }

    public Task<AcmeResponse> ReadRenewalInfoAsync(string certificateId, CancellationToken ct) =>
        connection.GetAsync($"{directory["renewalInfo"].Text.TrimEnd('/')}/{certificateId}", ct);

    /// <summary>Prefers the error of a failed authorization, which is more useful than the order's.</summary>
    private async Task<AcmeException> FailureOfAsync(AcmeJson order, CancellationToken ct)
    {
        foreach (var url in order["authorizations"].Items)
        {
            var authorization = (await PostAsync(url.Text, null, ct)).Json;
            if (authorization["status"].Text == "invalid" || HasFailed(ChallengeOf(authorization)))
                return ValidationFailure(authorization);
        }
        return new AcmeException($"the CA invalidated the order: {AcmeResponse.Describe(order["error"])}");
    }

    private async Task<string> DownloadAsync(string url, CancellationToken ct)
    {
        try
        {
            return (await PostAsync(url, null, ct)).Body;
        }
        catch (AcmeException e)
        {
            // Retry the download: the certificate is already issued, and a new order would count as a duplicate.
            throw e.AsTransient();
        }
    }

    private async Task AuthorizeAsync(AcmeJson order, CancellationToken ct)
    {
        foreach (var url in order["authorizations"].Items)
        {
            var authorization = (await PostAsync(url.Text, null, ct)).Json;
            if (IsPending(authorization))
                authorization = await ValidateAsync(url.Text, authorization, ct);
            var status = authorization["status"].Text;
            if (status != "valid")
                throw status.Length == 0 ? NoStatus("authorization") : ValidationFailure(authorization);
        }
    }

    /// <returns>the authorization, once it has a final status or its challenge has failed</returns>
    private async Task<AcmeJson> ValidateAsync(string url, AcmeJson authorization, CancellationToken ct)
    {
        try
        {
            await StartChallengeAsync(url, ChallengeOf(authorization), ct);
            // A Retry-After from before the challenge started says nothing about the validation.
            TimeSpan? retryAfter = null;
            do
            {
                await WaitAsync(retryAfter, ct);
                var response = await PostAsync(url, null, ct);
                (authorization, retryAfter) = (response.Json, response.RetryAfter);
            }
            while (IsPending(authorization) && !HasFailed(ChallengeOf(authorization)));
            return authorization;
        }
        catch (Exception e) when (e is OperationCanceledException or AcmeException { IsTimeout: true })
        {
            // Some CAs keep trying a domain that does not respond, even within the request that starts the challenge.
            throw HasError(ChallengeOf(authorization))
                ? ValidationFailure(authorization)
                : new AcmeException("the CA could not validate the domain in time") { IsValidation = true };
        }
    }

    private async Task StartChallengeAsync(string authorizationUrl, AcmeJson challenge, CancellationToken ct)
    {
        if (!challenge.IsObject)
            throw new AcmeException("the CA offers no HTTP-01 challenge for this name");
        try
        {
            if (challenge["status"].Text == "pending")
                await PostAsync(challenge["url"].Text, [], ct);
        }
        catch (AcmeException e) when (e.Status == 409)
        {
            // The previous leader has started the challenge. Let's Encrypt reports it as pending until it completes.
        }
        catch (AcmeException e) when (e.Type == "malformed")
        {
            // The previous leader may have just started the challenge.
            if (ChallengeOf((await PostAsync(authorizationUrl, null, ct)).Json)["status"].Text == "pending")
                throw;
        }
    }

    /// <returns>null if the previous leader has finalized the order just now</returns>
    private async Task<AcmeResponse?> FinalizeAsync(string host, AcmeOrder order, string url, CancellationToken ct)
    {
        using var key = PemText.ReadKey(order.PrivateKey, "the order's key");
        var csr = Base64Url.EncodeToString(InternalAuthority.RequestFor(host, key).CreateSigningRequest());
        _poll = FirstPoll;
        try
        {
            return await PostAsync(url, new JsonObject { ["csr"] = csr }, ct);
        }
        catch (AcmeException e) when (e.Type == "orderNotReady")
        {
            return null;
        }
    }

    private Task WaitAsync(TimeSpan? retryAfter, CancellationToken ct)
    {
        var wait = TimeSpans.Min(TimeSpans.Max(retryAfter ?? _poll, _poll), MaxRetryAfter);
        _poll = TimeSpans.Min(_poll * 2, MaxPoll);
        return Task.Delay(wait, time, ct);
    }

    private Task<AcmeResponse> PostAsync(string url, JsonObject? payload, CancellationToken ct) =>
        connection.PostAsync(new AcmeSigner(accountKey, _accountUrl, directory["newNonce"].Text), url, payload, ct);

    private static bool MayBeCausedByReplaces(AcmeException e, int failures) =>
        !e.IsRateLimit && (e.Status >= 500 ? failures >= MaxReplaceFailures : e.Status >= 400);

    private static JsonArray ContactOf(string email) =>
        email.Length == 0 ? [] : new(JsonValue.Create($"mailto:{email}"));

    private static bool IsPending(AcmeJson authorization) => authorization["status"].Text is "pending" or "processing";

    /// <summary>
    /// Some CAs leave the authorization pending after a failed validation. A challenge that is processing may have an
    /// error too, but the CA is then retrying (RFC 8555, section 8.2).
    /// </summary>
    private static bool HasFailed(AcmeJson challenge) =>
        challenge["status"].Text == "invalid" || (challenge["status"].Text == "pending" && HasError(challenge));

    /// <summary>An empty object is not an error.</summary>
    private static bool HasError(AcmeJson challenge) =>
        challenge["error"]["type"].Text.Length > 0 || challenge["error"]["detail"].Text.Length > 0;

    private static AcmeException NoStatus(string subject) =>
        new($"the CA's response has no status for the {subject}") { IsTransient = true };

    private static AcmeJson ChallengeOf(AcmeJson authorization) =>
        authorization["challenges"].Items.FirstOrDefault(challenge => challenge["type"].Text == "http-01");

    private static AcmeException ValidationFailure(AcmeJson authorization) =>
        new($"the CA could not validate the domain: {AcmeResponse.Describe(ChallengeOf(authorization)["error"])}")
        {
            IsValidation = true,
        };

    private static string LocationOf(AcmeResponse response) => response.Location.Length is > 0 and <= 2048
        ? response.Location
        : throw new AcmeException("the CA's response has no Location header");
}
