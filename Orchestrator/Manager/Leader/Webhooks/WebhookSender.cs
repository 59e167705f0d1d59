using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text;
using Orchestrator.Core.Security;
using Orchestrator.Core.Transport;
using Orchestrator.Raft;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>Sends events to webhook URLs, without redirects or a proxy. To prevent SSRF, local and link-local addresses
/// require <c>--allow-local</c>. Addresses are checked when connecting, to prevent DNS rebinding.</summary>
/// <param name="managers">the addresses of all managers, which count as local: any may become the sender</param>
internal sealed class WebhookSender(Func<IEnumerable<IPAddress>> managers, TimeProvider time) : IDisposable
{
    /// <summary>Only the status of a response is needed.</summary>
    private const int MaxResponseBytes = 16 * 1024;

    private const int MaxBodyBytes = 512;

    /// <summary>The timeout of one attempt, from the DNS lookup to the response headers.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    // Separate pools: a restricted webhook must not reuse a connection to a local address.
    private readonly HttpMessageInvoker _restricted = CreateClient(name => ResolveAsync(name, managers));
    private readonly HttpMessageInvoker _unrestricted = CreateClient(name => Dns.GetHostAddressesAsync(name));

    /// <summary>Also reads the body of a successful response, which a delivery does not wait for.</summary>
    private bool ReadsBodies { get; init; }

    public static WebhookSender ForGroup(RaftNode node, TimeProvider time) =>
        new(() => AddressesOf(node.Status.Membership.Members.Select(member => member.Address)), time);

    /// <param name="managers"><c>ip:port</c></param>
    public static WebhookSender ForTest(IEnumerable<string> managers, TimeProvider time) =>
        new(() => AddressesOf(managers), time) { ReadsBodies = true };

    public async Task<WebhookResult> SendAsync(EventWebhook webhook, WebhookMessage message, CancellationToken ct)
    {
        var isSlack = webhook.Target == WebhookTarget.Slack;
        using var deadline = new Deadline(Timeout, time, ct);
        try
        {
            using var response = await PostAsync(webhook, message, deadline.Token);
            var status = (int)response.StatusCode;
            var hasErrorCode = isSlack && status >= 400;
            var body = hasErrorCode || ReadsBodies ? await ReadBodyAsync(response, deadline.Token) : "";
            var code = hasErrorCode ? SlackMessage.ErrorCodeOf(body) : "";
            return new WebhookResult(status, status switch
            {
                >= 200 and < 300 => "",
                >= 300 and < 400 => "the receiver responded with a redirect, and redirects are not followed",
                _ when code.Length > 0 => $"the receiver rejected the request: {code}",
                _ => "the receiver rejected the request",
            })
            {
                Body = body,
                IsOutage = isSlack && status is not (400 or 413), // these two mean that the event itself is invalid
                RetryAfter = response.Headers.RetryAfter is { } retryAfter
                    ? retryAfter.Delta ?? retryAfter.Date - time.GetUtcNow() ?? TimeSpan.Zero
                    : TimeSpan.Zero,
            };
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return new WebhookResult(0, $"no response within {Timeout.Seconds} s") { IsOutage = isSlack };
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return new WebhookResult(0, WebhookResult.Truncate(e.GetBaseException().Message)) { IsOutage = isSlack };
        }
    }

    /// <summary>For receivers that do not speak HTTP; the same addresses are restricted.</summary>
    /// <exception cref="IOException">the host has only restricted addresses</exception>
    /// <exception cref="SocketException">the host is unknown or unreachable</exception>
    public Task<Socket> ConnectAsync(EventWebhook webhook, DnsEndPoint server, CancellationToken ct) => ConnectAsync(
        webhook.AllowsLocal ? Dns.GetHostAddressesAsync(server.Host, ct) : ResolveAsync(server.Host, managers),
        server.Port, ct);

    public void Dispose()
    {
        _restricted.Dispose();
        _unrestricted.Dispose();
    }

    private static IEnumerable<IPAddress> AddressesOf(IEnumerable<string> endpoints) => endpoints
        .Select(text => IPEndPoint.TryParse(text, out var known) ? known.Address : null).OfType<IPAddress>();

    private static async Task<string> ReadBodyAsync(HttpResponseMessage response, CancellationToken ct)
    {
        await using var body = await response.Content.ReadAsStreamAsync(ct);
        var buffer = new byte[MaxBodyBytes];
        var length = await body.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, ct);
        return Encoding.UTF8.GetString(buffer, 0, length).TrimEnd();
    }

    private async Task<HttpResponseMessage> PostAsync(
        EventWebhook webhook, WebhookMessage message, CancellationToken ct)
    {
        for (var isFirst = true; ; isFirst = false)
        {
            using var request = RequestOf(webhook, message);
            try
            {
                return await (webhook.AllowsLocal ? _unrestricted : _restricted).SendAsync(request, ct);
            }
            catch (HttpRequestException e) when (isFirst
                && e.HttpRequestError is HttpRequestError.Unknown or HttpRequestError.ResponseEnded)
            {
                // Servers often close idle keep-alive connections. That is not a rejection, so retry once.
            }
        }
    }

    private HttpRequestMessage RequestOf(EventWebhook webhook, WebhookMessage message)
    {
        var now = time.GetUtcNow();
        var request = new HttpRequestMessage(HttpMethod.Post, webhook.Url)
        {
            Content = new ByteArrayContent(message.Body),
        };
        var isSlack = webhook.Target == WebhookTarget.Slack;
        request.Content.Headers.ContentType = new(isSlack ? SlackMessage.ContentType : WebhookMessage.ContentType);
        request.Headers.UserAgent.Add(new ProductInfoHeaderValue("swarmnet", null));
        if (isSlack)
            return request;
        request.Headers.Add("webhook-id", message.Id);
        request.Headers.Add("webhook-timestamp", now.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture));
        request.Headers.Add("webhook-signature", SigningSecret.Sign(webhook.Secret, message.Id, now, message.Body));
        return request;
    }

    private static HttpMessageInvoker CreateClient(Func<string, Task<IPAddress[]>> find) => new(new SocketsHttpHandler
    {
        UseProxy = false,
        UseCookies = false,
        AllowAutoRedirect = false,
        ActivityHeadersPropagator = null,
        MaxResponseHeadersLength = MaxResponseBytes / 1024,
        MaxResponseDrainSize = MaxResponseBytes,
        PooledConnectionIdleTimeout = TimeSpan.FromSeconds(30),
        ConnectCallback = async (context, ct) => new NetworkStream(
            await ConnectAsync(find(context.DnsEndPoint.Host), context.DnsEndPoint.Port, ct), ownsSocket: true),
    });

    private static async Task<Socket> ConnectAsync(Task<IPAddress[]> lookup, int port, CancellationToken ct)
    {
        var addresses = await lookup.WaitAsync(ct);
        if (addresses.Length == 0)
            throw new SocketException((int)SocketError.HostNotFound);
        return await SocketCalls.ConnectTcpAsync(addresses, port, ct);
    }

    /// <exception cref="IOException">the name resolves only to restricted addresses</exception>
    private static async Task<IPAddress[]> ResolveAsync(string name, Func<IEnumerable<IPAddress>> managers)
    {
        var found = await Dns.GetHostAddressesAsync(name);
        IPAddress[] local = [.. managers(), .. HostAddresses()];
        var external = found.Where(address => LocalAddresses.KindOf(address, local) is null).ToArray();
        return external.Length > 0 || found is not [var first, ..] ? external : throw new IOException(
            $"{first} is {LocalAddresses.KindOf(first, local)}: only a webhook created with --allow-local may "
            + "connect to it");
    }

    private static IEnumerable<IPAddress> HostAddresses() => NetworkInterface.GetAllNetworkInterfaces()
        .SelectMany(device => device.GetIPProperties().UnicastAddresses).Select(address => address.Address);
}
