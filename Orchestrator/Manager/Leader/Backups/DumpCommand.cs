using System.Text;
using Orchestrator.Control.Backups;
using Orchestrator.Core.Primitives.Tunnels;
using Orchestrator.Core.Security;
using Orchestrator.Core.Serialization;

namespace Orchestrator.Manager.Leader.Backups;

/// <summary>Runs a dump or restore command in a task. Its failures are <see cref="StorageException"/>s.</summary>
internal sealed class DumpCommand(
    INodeStreams streams, StateSnapshot state, ServiceTask task, ImmutableArray<string> command)
{
    private const int MaxErrorLength = 400;

    /// <summary>A shell pipe hides a failed dump's exit code, so output smaller than this is suspect.</summary>
    private const int SuspectBytes = 4096;

    private string _errors = "";
    private long _exported;

    /// <summary>A preset's loader never prints its password, and its errors are too varied to guess a secret from
    /// their absence. They are therefore withheld only if they contain a short secret.</summary>
    public bool IsPresetLoader { get; init; }

    /// <summary>Null until the command has exited.</summary>
    public int? ExitCode { get; private set; }

    private string ErrorOutput => RedactedErrors() is { Length: > 0 } errors
        ? BackupWorker.Sanitize($"the command's standard error ends with: {errors}")
        : "";

    /// <summary>Attaches the dump's stderr, as a warning only if the dump is small: it may be just progress.</summary>
    public ResticResult WithErrorOutput(ResticResult result) =>
        _exported < SuspectBytes ? result with { Warning = ErrorOutput } : result with { Note = ErrorOutput };

    /// <summary>Streams the dump to the output. Throws if the dump is empty, or if the exit code is not 0.</summary>
    public async Task ExportAsync(ResticExchange.Sink output, CancellationToken ct)
    {
        await using var stream = await OpenAsync(hasInput: false, ct);
        await using var channel = new TaskChannel(stream, stream, ct);
        _exported = await ReadAsync(channel, output, ct);
        if (_exported == 0)
            throw StorageException.Conflict("the command wrote nothing to its standard output");
    }

    /// <param name="restore">writes the dump; if it fails, the command is killed before it sees end of input</param>
    public async Task<ResticResult> ImportAsync(
        Func<ResticExchange.Sink, CancellationToken, Task<ResticResult>> restore, CancellationToken ct)
    {
        using var lifetime = CancellationTokenSource.CreateLinkedTokenSource(ct);
        await using var stream = await OpenAsync(hasInput: true, ct);
        await using var channel = new TaskChannel(stream, stream, ct);
        var reading = ReadAsync(channel, (_, _) => Task.CompletedTask, lifetime.Token);
        try
        {
            var result = await restore(SendAsync, ct);
            if (result.Error.Length > 0)
                return result;
            await channel.SendAsync(TaskFrame.Of(TaskFrameKind.End), ct).AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await reading;
            // Some clients, such as psql, exit with 0 after errors.
            return result with { Warning = ErrorOutput };
        }
        catch (OperationCanceledException) when (channel.Ended.IsCancellationRequested && !ct.IsCancellationRequested)
        {
            await reading;
            throw StorageException.Conflict("the command exited before it had read the whole dump");
        }
        finally
        {
            await lifetime.CancelAndWaitAsync(reading);
        }

        async Task SendAsync(ReadOnlyMemory<byte> data, CancellationToken token)
        {
            for (var sent = 0; sent < data.Length; sent += TaskFrame.MaxPayloadBytes)
                await channel.SendAsync(
                    new(TaskFrameKind.Data, data.Slice(sent, Math.Min(TaskFrame.MaxPayloadBytes, data.Length - sent))),
                    token);
        }
    }

    private Task<NodeStream> OpenAsync(bool hasInput, CancellationToken ct) => streams.OpenAsync(
        task.NodeId!.Value,
        new ExecStreamRequest { TaskId = task.Id, Command = command, Stdin = hasInput, KillsChildrenFirst = !hasInput },
        ct);

    /// <returns>the number of bytes of standard output</returns>
    private async Task<long> ReadAsync(TaskChannel channel, ResticExchange.Sink output, CancellationToken ct)
    {
        for (long bytes = 0; ;)
            switch (await ReceiveAsync(channel, ct))
            {
                case { Kind: TaskFrameKind.Data } frame:
                    bytes += frame.Payload.Length;
                    await output(frame.Payload, ct);
                    break;
                case { Kind: TaskFrameKind.Stderr } frame:
                    _errors += frame.Text;
                    _errors = _errors[Math.Max(0, _errors.Length - MaxErrorLength)..];
                    break;
                case { Kind: TaskFrameKind.Exit } frame:
                    ExitCode = frame.Number;
                    return frame.Number == 0 ? bytes : throw StorageException.Conflict(
                        $"the command exited with code {frame.Number}: {RedactedErrors()}".TrimEnd(':', ' '));
            }
    }

    /// <returns>empty if a secret's value is unknown: only the task's node keeps a value from a plugin</returns>
    private string RedactedErrors()
    {
        var secrets = new List<string>();
        foreach (var reference in state.SpecOf(task).Template.AllSecrets().Where(file => !file.IsUpload()))
        {
            if (state.Secrets.GetValueOrDefault(reference.Id.Value) is not { Driver: null } secret)
                return "";
            secrets.Add(Encoding.UTF8.GetString(secret.Data.Span));
        }
        var (output, isTruncated) = (_errors.Trim(), _errors.Length == MaxErrorLength);
        if (!IsPresetLoader)
            return OutputRedaction.Redact(output, secrets, isTruncated);
        if (isTruncated) // it may begin with the end of a short secret
            output = output[Math.Min(output.Length, ShortSecrets.SafeLength)..];
        secrets.RemoveAll(secret =>
            ShortSecrets.IsShort(secret.Trim()) && !output.Contains(secret.Trim(), StringComparison.Ordinal));
        return OutputRedaction.Redact(output, secrets, isTruncated);
    }

    private static async Task<TaskFrame> ReceiveAsync(TaskChannel channel, CancellationToken ct)
    {
        try
        {
            return await channel.ReceiveAsync(ct);
        }
        catch (TaskAccessException e)
        {
            throw e.Failure == TaskFailure.Unavailable
                ? new NodeStreamException($"the command was interrupted: {e.Message}")
                : StorageException.Conflict($"the command failed: {e.Message}");
        }
    }
}
