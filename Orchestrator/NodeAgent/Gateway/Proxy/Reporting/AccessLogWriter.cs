using System.Buffers;
using System.Text.Json;
using System.Threading.Channels;
using Orchestrator.NodeAgent.Gateway.Proxy.Matching;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Reporting;

/// <summary>Writes the access log in batches. Requests never wait: a full or slow disk causes dropped lines.</summary>
internal sealed class AccessLogWriter(string directory, TimeProvider time, long maxBytes = AccessLogFiles.MaxBytes)
{
    private const int MaxQueued = 20_000;
    private const int MaxTextLength = 1024;
    private const int MaxBatchBytes = 256 * 1024;
    private const int LockAttempts = 50;

    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan LockRetryDelay = TimeSpan.FromMilliseconds(5);

    private readonly Channel<Line> _lines = Channel.CreateBounded<Line>(
        new BoundedChannelOptions(MaxQueued) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });

    public void Add(Exchange exchange)
    {
        var request = exchange.Http.Request;
        _lines.Writer.TryWrite(new Line(
            Time: time.GetUtcNow(),
            Service: exchange.Upstream!.Service,
            Caller: exchange.Caller is { } caller ? ForwardingHeaders.NameOf(caller) : exchange.CallerId,
            Client: exchange.Client.Text,
            Method: Truncate(request.Method),
            IsHttps: exchange.IsHttps,
            Host: Truncate(request.Headers.Host.ToString()),
            Target: Truncate(exchange.Target),
            Protocol: request.Protocol,
            Status: exchange.Status,
            Duration: exchange.Duration,
            TaskName: exchange.Backend?.Spec.Name,
            Attempts: exchange.AttemptCount,
            Error: exchange.Error));

        static string Truncate(string text) => text.Length > MaxTextLength ? text[..MaxTextLength] : text;
    }

    /// <summary>Ends <see cref="RunAsync"/> once the remaining lines are written.</summary>
    public void Complete() => _lines.Writer.TryComplete();

    public async Task RunAsync()
    {
        var batch = new ArrayBufferWriter<byte>();
        await using var json = new Utf8JsonWriter(batch, new JsonWriterOptions { SkipValidation = true });
        while (await _lines.Reader.WaitToReadAsync())
        {
            batch.ResetWrittenCount();
            while (batch.WrittenCount < MaxBatchBytes && _lines.Reader.TryRead(out var line))
            {
                json.Reset();
                Write(json, line);
                json.Flush();
                batch.Write("\n"u8);
            }
            for (var attempt = 0; attempt < LockAttempts && !TryAppend(batch.WrittenSpan); attempt++)
                await Task.Delay(LockRetryDelay, time);
            if (batch.WrittenCount < MaxBatchBytes && !_lines.Reader.Completion.IsCompleted)
                await Task.Delay(BatchDelay, time);
        }
    }

    private static void Write(Utf8JsonWriter json, Line line)
    {
        json.WriteStartObject();
        json.WriteString("Time"u8, line.Time.UtcDateTime);
        json.WriteString("ServiceId"u8, line.Service.Id.Value);
        json.WriteString("Service"u8, line.Service.Name);
        json.WriteString("Namespace"u8, line.Service.Namespace);
        json.WriteString("Caller"u8, line.Caller);
        json.WriteString("Client"u8, line.Client);
        json.WriteString("Method"u8, line.Method);
        json.WriteString("Scheme"u8, line.IsHttps ? "https"u8 : "http"u8);
        json.WriteString("Host"u8, line.Host);
        json.WriteString("Path"u8, RequestPath.PathOf(line.Target));
        json.WriteString("Protocol"u8, line.Protocol);
        json.WriteNumber("Status"u8, line.Status);
        json.WriteNumber("DurationMs"u8, (decimal)(line.Duration.Ticks / TimeSpan.TicksPerMicrosecond) / 1000);
        if (line.TaskName is not null)
        {
            json.WriteString("Task"u8, line.TaskName);
            json.WriteNumber("Attempts"u8, line.Attempts);
        }
        if (line.Error is not null)
            json.WriteString("Error"u8, line.Error);
        json.WriteEndObject();
    }

    private bool TryAppend(ReadOnlySpan<byte> lines)
    {
        try
        {
            // A draining proxy writes the same files. The lock is a separate file, so that readers never hold it.
            using var exclusive = File.OpenHandle(
                Path.Combine(directory, "lock"), FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
            using var file = File.OpenHandle(PathOf(0), FileMode.OpenOrCreate, FileAccess.Write, FileShare.ReadWrite);
            var length = RandomAccess.GetLength(file);
            try
            {
                RandomAccess.Write(file, lines, length);
            }
            catch (IOException)
            {
                RandomAccess.SetLength(file, length); // a full disk leaves no partial line
                throw;
            }
            if (length + lines.Length >= maxBytes)
                FileErrors.Try(Rotate); // the lines are written, and the next batch retries the rotation
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private void Rotate()
    {
        for (var older = AccessLogFiles.Names.Length - 1; older > 0; older--)
            if (File.Exists(PathOf(older - 1)))
                File.Move(PathOf(older - 1), PathOf(older), overwrite: true);
    }

    private string PathOf(int generation) => Path.Combine(directory, AccessLogFiles.Names[generation]);

    private sealed record Line(
        DateTimeOffset Time, ProxyService Service, string Caller, string Client, string Method, bool IsHttps,
        string Host, string Target, string Protocol, int Status, TimeSpan Duration, string? TaskName, int Attempts,
        string? Error);
}
