using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Orchestrator.Model;
using Orchestrator.Security;

namespace Orchestrator.Certificates;

/// <summary>The steps of RFC 8555 for one host and HTTP-01. All throw <see cref="AcmeException"/>.</summary>
internal sealed class AcmeClient(AcmeConnection connection, AcmeJson directory, ECDsa accountKey, TimeProvider time)
{
    private static readonly TimeSpan FirstPoll = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan SlowestPoll = TimeSpan.FromSeconds(3);

    /// <summary>If the CA asks for a longer wait, the attempt ends and a later one continues the order.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(1);

    private TimeSpan _poll = FirstPoll;
    private string _accountUrl = "";

    public bool HasRenewalInfo => directory["renewalInfo"].Text.Length > 0;

    public static async Task<AcmeJson> ReadDirectoryAsync(
        AcmeConnection connection, string url, CancellationToken ct) =>
        (await connection.GetAsync(url, ct)).Json is var directory && directory["newOrder"].Text.Length > 0
            ? directory
            : throw new AcmeException("the directory URL does not lead to an ACME directory") { IsTransient = true };

    /// <summary>Registers the key, or finds its account, and updates the contact.</summary>
    /// <returns>the account's URL</returns>
    public async Task<string> RegisterAsync(AcmeSettings settings, AcmeAccount account, CancellationToken ct)
    {
        _accountUrl = account.Url;
        if (_accountUrl.Length == 0)
        {
            var url = directory["newAccount"].Text;
            var request = new JsonObject { ["termsOfServiceAgreed"] = true };
            if (settings.Email.Length > 0)
                request["contact"] = Contact();
            if (settings.EabKeyId.Length > 0)
                request["externalAccountBinding"] = AcmeSignatures.ExternalAccountBinding(accountKey, settings, url);
            else if (directory["meta"]["externalAccountRequired"].IsTrue)
                throw new AcmeException("the CA requires external account binding: use 'swarmnet certificate settings "
                    + "--acme-eab-key-id ID --acme-eab-key-file FILE'");
            _accountUrl = LocationOf(await PostAsync(url, request, ct));
        }
        else if (account.Email != settings.Email)
        {
            await PostAsync(_accountUrl, new JsonObject { ["contact"] = Contact() }, ct);
        }
        return _accountUrl;

        JsonArray Contact() => settings.Email.Length == 0 ? [] : new(JsonValue.Create($"mailto:{settings.Email}"));
    }

    /// <param name="replaces">the id of the certificate that is renewed, or null</param>
    /// <returns>the order's URL</returns>
    public async Task<string> CreateOrderAsync(string host, string? replaces, CancellationToken ct)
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
        catch (AcmeException e) when (replaces is not null && e is { Status: > 0, IsRateLimit: false })
        {
            // The CA may count a failed order as the replacement, or not know the certificate.
            return await CreateOrderAsync(host, null, ct);
        }
    }

    /// <summary>Continues the order from whatever state it is in.</summary>
    /// <returns>the chain as PEM</returns>
    public async Task<string> CompleteAsync(string host, AcmeOrder order, CancellationToken ct)
    {
        var (isAuthorized, isFinalized) = (false, false);
        while (true)
        {
            var response = await PostAsync(order.Url, null, ct);
            switch (response.Json["status"].Text)
            {
                case "valid":
                    return (await PostAsync(response.Json["certificate"].Text, null, ct)).Body;
                case "pending" when !isAuthorized:
                    await AuthorizeAsync(response.Json, ct);
                    isAuthorized = true;
                    break;
                case "ready" when !isFinalized:
                    isFinalized = true;
                    if (await FinalizeAsync(host, order, response.Json["finalize"].Text, ct) is { } finalized
                        && finalized.Json["status"].Text == "processing")
                        await WaitAsync(finalized, ct);
                    break;
                case "pending" or "ready" or "processing":
                    await WaitAsync(response, ct);
                    break;
                default:
                    // A failed authorization has the more useful error.
                    foreach (var url in response.Json["authorizations"].Items)
                        if ((await PostAsync(url.Text, null, ct)).Json is var found
                            && found["status"].Text == "invalid")
                            throw ValidationFailure(found);
                    throw new AcmeException(
                        $"the CA invalidated the order: {AcmeResponse.Describe(response.Json["error"])}");
            }
        }
    }

    public Task<AcmeResponse> ReadRenewalInfoAsync(string certificateId, CancellationToken ct) =>
        connection.GetAsync($"{directory["renewalInfo"].Text.TrimEnd('/')}/{certificateId}", ct);

    private async Task AuthorizeAsync(AcmeJson order, CancellationToken ct)
    {
        foreach (var url in order["authorizations"].Items)
        {
            var response = await PostAsync(url.Text, null, ct);
            if (response.Json["status"].Text == "pending")
                await StartChallengeAsync(url.Text, ChallengeOf(response.Json), ct);
            while (response.Json["status"].Text is "pending" or "processing")
            {
                await WaitAsync(response, ct);
                response = await PostAsync(url.Text, null, ct);
            }
            if (response.Json["status"].Text != "valid")
                throw ValidationFailure(response.Json);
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
        catch (AcmeException e) when (e.Type == "malformed")
        {
            // The previous leader may have started it just now.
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

    private Task WaitAsync(AcmeResponse response, CancellationToken ct)
    {
        if (response.RetryAfter > LongestWait)
            throw new AcmeException("the CA is still processing the order")
            {
                IsTransient = true, RetryAfter = response.RetryAfter,
            };
        var wait = response.RetryAfter > _poll ? response.RetryAfter.Value : _poll;
        _poll = _poll * 2 < SlowestPoll ? _poll * 2 : SlowestPoll;
        return Task.Delay(wait, time, ct);
    }

    private Task<AcmeResponse> PostAsync(string url, JsonObject? payload, CancellationToken ct) =>
        connection.PostAsync(new AcmeSigner(accountKey, _accountUrl, directory["newNonce"].Text), url, payload, ct);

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
