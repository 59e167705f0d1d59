using System.Net;
using System.Text.Json;
using NATS.Client.Core;

namespace Orchestrator.Manager.Leader.Webhooks;

/// <summary>
/// Publishes one webhook's events to JetStream, one at a time. A publish is a request that the stream acknowledges, so
/// the client's core package is enough. Any exception of the client is a failed attempt: none may stop the leader.
/// </summary>
internal sealed class NatsPublisher(EventWebhook webhook, WebhookSender sender, TimeProvider time) : IAsyncDisposable
{
    /// <summary>JetStream's error codes for a message and for headers above the stream's limit.</summary>
    private const int MessageTooLarge = 10054, HeadersTooLarge = 10097;

    private static readonly WebhookResult NotAnAcknowledgement =
        WebhookResult.Outage("a subscriber responded instead of a JetStream stream: use a subject of a stream");

    private readonly ImmutableArray<Uri> _servers = NatsAddress.Servers(webhook.Url);
    private NatsLink? _connection;
    private int _serverIndex;

    public async Task<WebhookResult> PublishAsync(
        ClusterEvent evt, ClusterId cluster, CancellationToken ct, string? eventId = null)
    {
        var message = WebhookMessage.Of(evt, cluster, eventId);
        var subject = $"{webhook.Nats!.Subject}.{evt.Type}.{evt.Action}";
        // The deduplication ID. Webhooks may share a stream, and a cluster restored from a backup reuses event IDs.
        var id = $"{webhook.Id}:{message.Id}:{evt.At.ToUnixTimeMilliseconds()}";
        if (_connection is { IsOpen: false })
            await DisposeAsync();
        if (_connection is null && await ConnectAsync(ct) is { } failure)
            return WebhookResult.Outage(failure);
        var result = await RequestAsync(subject, id, message.Body, ct);
        if (result.IsOutage) // a failure of the receiver, not of this event
        {
            // This server may be cut off from the stream.
            await DisposeAsync();
            _serverIndex = (_serverIndex + 1) % _servers.Length;
        }
        return result;
    }

    /// <summary>Closes the connection. The next publish opens another.</summary>
    public async ValueTask DisposeAsync()
    {
        if (_connection is not null)
            await _connection.DisposeAsync();
        _connection = null;
    }

    internal static WebhookResult ReadAcknowledgement(byte[]? reply)
    {
        try
        {
            using var document = JsonDocument.Parse(reply ?? []);
            var root = document.RootElement;
            if (!root.TryGetProperty("error", out var error))
                return root.TryGetProperty("stream", out _) && root.TryGetProperty("seq", out _)
                    ? new WebhookResult(0, "") // accepted: there is no HTTP status and no error
                    : NotAnAcknowledgement;
            var description = error.GetProperty("description").GetString();
            return error.TryGetProperty("err_code", out var code)
                && code.GetInt32() is MessageTooLarge or HeadersTooLarge
                ? new WebhookResult(0, "the event is too large for the stream: raise the stream's max_msg_size")
                : WebhookResult.Outage($"the stream did not store the event: {description}");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException
            or FormatException)
        {
            return NotAnAcknowledgement;
        }
    }

    /// <returns>null once connected, otherwise the error of each server</returns>
    private async Task<string?> ConnectAsync(CancellationToken ct)
    {
        var errors = new List<string>();
        for (; errors.Count < _servers.Length; _serverIndex = (_serverIndex + 1) % _servers.Length)
        {
            var server = _servers[_serverIndex];
            using var deadline = new Deadline(NatsLink.ConnectLimit, time, ct);
            try
            {
                var socket = await sender.ConnectAsync(
                    webhook, new DnsEndPoint(server.IdnHost, server.Port), deadline.Token);
                _connection = new NatsLink(socket, server, webhook.Nats!);
                await _connection.OpenAsync(deadline.Token);
                return null;
            }
            catch (Exception e) when (!ct.IsCancellationRequested)
            {
                await DisposeAsync();
                errors.Add($"{server.Authority}: " + (e.GetBaseException() switch
                {
                    OperationCanceledException or TimeoutException =>
                        $"no NATS handshake within {NatsLink.ConnectLimit.Seconds} s",
                    NatsServerException { IsAuthError: true } denied => $"{denied.Error}: check the credentials",
                    NatsException other when other.Message.Contains("not support TLS", StringComparison.Ordinal) =>
                        "the server does not offer TLS",
                    var other => other.Message,
                }));
            }
        }
        return $"cannot connect to {string.Join("; ", errors)}";
    }

    private async Task<WebhookResult> RequestAsync(string subject, string id, byte[] body, CancellationToken ct)
    {
        var link = _connection!;
        using var deadline = new Deadline(WebhookSender.Timeout, time, ct);
        try
        {
            return ReadAcknowledgement(await link.RequestAsync(subject, id, body, deadline.Token));
        }
        catch (NatsNoRespondersException)
        {
            return WebhookResult.Outage($"no JetStream stream matches the subject {subject}, or the stream is "
                + $"unavailable: create a stream with the subject {webhook.Nats!.Subject}.>");
        }
        catch (NatsPayloadTooLargeException)
        {
            return new WebhookResult(
                0, $"the event ({body.Length} bytes) is too large for the server: raise the server's max_payload");
        }
        catch (Exception e) when (!ct.IsCancellationRequested)
        {
            return WebhookResult.Outage(link.Failure ?? (deadline.HasExpired
                ? $"no acknowledgement within {WebhookSender.Timeout.Seconds} s: check that a JetStream stream without "
                    + $"no_ack matches the subject {subject}"
                : e.GetBaseException().Message));
        }
    }
}
