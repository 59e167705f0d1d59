using System.Buffers.Binary;
using System.Net;
using Microsoft.Extensions.Logging;
using Orchestrator.NodeAgent.Plugins;

namespace Orchestrator.NodeAgent.Logs.Otlp;

/// <summary>Sends batches of lines to a collector, over HTTP or gRPC. Only lines that the collector calls invalid are
/// dropped. Every other failure is retried, so that a wrong password or path loses no line.</summary>
internal sealed partial class OtlpSender(OtlpCollector collector, HttpClient http, TimeProvider clock, ILogger log)
{
    private const int GrpcPrefix = 5;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Limits the warnings for a collector that rejects every request.</summary>
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(1);

    private bool _isFailing;
    private long _unreported;
    private long? _reportedAt;

    private enum Verdict
    {
        Accepted,
        Invalid,
        TooLarge,
        Failed,
    }

    public Task<bool> TrySendAsync(SinkBatch batch, CancellationToken ct) =>
        TrySendAsync([.. batch.Entries.Where(entry => entry.Line is not null)], ct);

    private async Task<bool> TrySendAsync(SinkEntry[] lines, CancellationToken ct)
    {
        var reply = await PostAsync(OtlpMessages.Request(lines, collector.Attributes, clock.GetUtcNow()), ct);
        if (reply.Verdict == Verdict.TooLarge && lines.Length > 1)
            return await TrySendAsync(lines[..(lines.Length / 2)], ct)
                && await TrySendAsync(lines[(lines.Length / 2)..], ct);
        var hasFailed = reply.Verdict == Verdict.Failed;
        if (hasFailed && !_isFailing)
            LogFailing(log, collector.Url.Authority, reply.Status);
        else if (!hasFailed && _isFailing)
            LogRecovered(log, collector.Url.Authority);
        _isFailing = hasFailed;
        if (!hasFailed)
            ReportRejected(reply.Verdict == Verdict.Accepted ? reply.Rejected : lines.Length);
        return !hasFailed;
    }

    private void ReportRejected(long lines)
    {
        _unreported += Math.Max(0, lines);
        if (_unreported == 0 || (_reportedAt is { } last && clock.GetElapsedTime(last) < ReportInterval))
            return;
        LogRejected(log, collector.Url.Authority, _unreported);
        (_unreported, _reportedAt) = (0, clock.GetTimestamp());
    }

    private async Task<Reply> PostAsync(byte[] message, CancellationToken ct)
    {
        using var deadline = new Deadline(RequestTimeout, clock, ct);
        using var request = RequestOf(message);
        try
        {
            using var response = await http.SendAsync(request, deadline.Token);
            var body = await response.Content.ReadAsByteArrayAsync(deadline.Token);
            return collector.IsGrpc ? OfGrpc(response, body) : OfHttp(response, body);
        }
        catch (Exception e) when (e is HttpRequestException or IOException)
        {
            return new(Verdict.Failed, e.Message);
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            return new(Verdict.Failed, $"no response within {RequestTimeout.TotalSeconds:0} s");
        }
    }

    private HttpRequestMessage RequestOf(byte[] message)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, collector.Url);
        foreach (var (name, value) in collector.Headers)
            request.Headers.TryAddWithoutValidation(name, value);
        if (collector.IsGrpc)
        {
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
            request.Headers.TE.Add(new("trailers"));
            var prefix = new byte[GrpcPrefix]; // no compression, then the length
            BinaryPrimitives.WriteInt32BigEndian(prefix.AsSpan(1), message.Length);
            message = [.. prefix, .. message];
        }
        request.Content = new ByteArrayContent(message);
        request.Content.Headers.ContentType = new(collector.IsGrpc ? "application/grpc" : "application/x-protobuf");
        return request;
    }

    private static Reply OfHttp(HttpResponseMessage response, byte[] body) => response.StatusCode switch
    {
        _ when response.IsSuccessStatusCode => new(Verdict.Accepted, Rejected: OtlpMessages.RejectedIn(body)),
        HttpStatusCode.BadRequest or HttpStatusCode.UnprocessableContent => new(Verdict.Invalid),
        HttpStatusCode.RequestEntityTooLarge => new(Verdict.TooLarge),
        var status => new(Verdict.Failed, $"HTTP status {(int)status}"),
    };

    /// <summary>A response without a message has its status in the headers.</summary>
    private static Reply OfGrpc(HttpResponseMessage response, byte[] body) =>
        response.TrailingHeaders.TryGetValues("grpc-status", out var status)
        || response.Headers.TryGetValues("grpc-status", out status)
            ? status.First() switch
            {
                "0" => new(Verdict.Accepted, Rejected: OtlpMessages.RejectedIn([.. body.Skip(GrpcPrefix)])),
                "3" => new(Verdict.Invalid), // INVALID_ARGUMENT
                var code => new(Verdict.Failed, $"gRPC status {code}"),
            }
            : new(Verdict.Failed, $"HTTP status {(int)response.StatusCode} without a gRPC status");

    /// <param name="Status">never the response's text, which may quote a task's output</param>
    private sealed record Reply(Verdict Verdict, string Status = "", long Rejected = 0);

    [LoggerMessage(LogLevel.Warning, "The collector at {Address} does not accept task logs, retrying: {Status}. Check "
        + "its address, OTEL_EXPORTER_OTLP_PROTOCOL and OTEL_EXPORTER_OTLP_HEADERS")]
    private static partial void LogFailing(ILogger logger, string address, string status);

    [LoggerMessage(LogLevel.Information, "The collector at {Address} accepts task logs again")]
    private static partial void LogRecovered(ILogger logger, string address);

    [LoggerMessage(LogLevel.Warning, "The collector at {Address} has rejected {Count} lines of task logs as invalid, "
        + "too old or too large. They are not sent again")]
    private static partial void LogRejected(ILogger logger, string address, long count);
}
