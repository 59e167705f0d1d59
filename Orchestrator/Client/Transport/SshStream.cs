using System.Buffers;
using System.Text;
using Orchestrator.Core.Primitives.Linux;
using Orchestrator.Core.Primitives.Tunnels;

namespace Orchestrator.Client.Transport;

/// <summary>A connection through the standard input and output of the system's ssh.</summary>
internal sealed class SshStream : ForwardStream
{
    private const int MaxErrorLength = 2000;
    private const int CommandNotFound = 127;

    private static readonly TimeSpan ExitTimeout = TimeSpan.FromSeconds(2);
    private static readonly byte[] ResponseStart = [.. "HTTP/1."u8];

    private readonly ChildProcess _process;
    private readonly Task _readingErrors;
    private readonly StringBuilder _errors = new();
    private int _isDisposed;
    private bool _isInBanner;
    private ReadOnlyMemory<byte> _unread;

    public SshStream(ChildProcess process, bool carriesHttp)
    {
        _isInBanner = carriesHttp;
        (_process, ProcessId) = (process, process.Id);
        _readingErrors = ReadErrorsAsync();
    }

    public int ProcessId { get; }

    public bool IsRunning
    {
        get
        {
            try
            {
                return !_process.HasExited;
            }
            catch (InvalidOperationException)
            {
                return false; // disposed
            }
        }
    }

    public override int Read(Span<byte> buffer)
    {
        using var block = MemoryPool<byte>.Shared.Rent(buffer.Length);
        var count = ReadAsync(block.Memory[..buffer.Length]).AsTask().GetAwaiter().GetResult();
        block.Memory.Span[..count].CopyTo(buffer);
        return count;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (_isInBanner)
            await SkipBannerAsync(cancellationToken);
        if (!_unread.IsEmpty)
        {
            var part = _unread[..Math.Min(buffer.Length, _unread.Length)];
            part.CopyTo(buffer);
            _unread = _unread[part.Length..];
            return part.Length;
        }
        var count = await _process.Output.BaseStream.ReadAsync(buffer, cancellationToken);
        if (count == 0 && !buffer.IsEmpty)
            await ThrowIfFailedAsync();
        return count;
    }

    public override void Write(ReadOnlySpan<byte> buffer) =>
        WriteAsync(buffer.ToArray()).AsTask().GetAwaiter().GetResult();

    public override async ValueTask WriteAsync(
        ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        try
        {
            await _process.Input.WriteAsync(buffer, cancellationToken);
        }
        catch (IOException)
        {
            await ThrowIfFailedAsync();
            throw;
        }
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override void Dispose(bool disposing)
    {
        if (disposing && Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _process.Kill();
            _process.Dispose();
        }
        base.Dispose(disposing);
    }

    /// <summary>The startup files of a login shell may print text before the first response.</summary>
    private async Task SkipBannerAsync(CancellationToken ct)
    {
        var (next, matched) = (new byte[1], 0);
        while (matched < ResponseStart.Length && await _process.Output.BaseStream.ReadAsync(next, ct) == 1)
            if (next[0] == ResponseStart[matched])
                matched++;
            else
                matched = next[0] == ResponseStart[0] ? 1 : 0;
        _isInBanner = false;
        if (matched == ResponseStart.Length)
            _unread = ResponseStart;
    }

    private async Task ReadErrorsAsync()
    {
        try
        {
            while (await _process.Errors.ReadLineAsync() is { } line)
                lock (_errors)
                {
                    _errors.AppendLine(line);
                    _errors.Remove(0, Math.Max(0, _errors.Length - MaxErrorLength));
                }
        }
        catch (Exception e) when (e is IOException or ObjectDisposedException)
        {
            // The stream was disposed.
        }
    }

    private async Task ThrowIfFailedAsync()
    {
        int code;
        try
        {
            // Also waits for the end of standard error, which a ControlPersist process may hold open.
            using var timeout = new CancellationTokenSource(ExitTimeout);
            await Task.WhenAll(_process.WaitForExitAsync(timeout.Token), _readingErrors.WaitAsync(timeout.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            code = _process.HasExited ? _process.ExitCode : 0;
        }
        catch (InvalidOperationException)
        {
            return; // disposed meanwhile
        }
        if (code == 0)
            return;
        lock (_errors)
            throw new SshExitException(code, $"ssh exited with code {code}\n{_errors.ToString().Trim()}"
                + (code == CommandNotFound
                    ? "\nssh must be installed here, and swarmnet on the remote user's PATH."
                    : ""));
    }
}
