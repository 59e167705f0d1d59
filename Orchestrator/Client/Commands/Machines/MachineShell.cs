using System.Text;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>
/// A root shell on a host, over one ssh connection. The login shell only has to run <c>sh</c>; everything else goes
/// through standard input. A shell reads ahead, so data is sent only after its reader has announced itself with a
/// marker line. Output before a marker, such as a login banner, does no harm. The host script is <c>host.sh</c>.
/// </summary>
internal sealed class MachineShell(Stream connection, TimeProvider clock) : IDisposable
{
    public const string Marker = "@@swarmnet ";

    private const int MaxOutput = 64 << 20;
    private const int MaxPasswordAttempts = 3;
    private const int LinesInError = 12;

    /// <summary>Becomes root. sudo's prompt is a marker line, so that a request for the password is seen like any other
    /// reply.</summary>
    private const string Login = $"""
        exec 2>&1; echo; if [ "$(id -u)" = 0 ]; then echo '{Marker}root'
        elif command -v sudo >/dev/null; then exec sudo -S -p '
        {Marker}password
        ' sh -c 'echo; echo {Marker}root; exec sh'; else echo '{Marker}no-sudo'; fi

        """;

    private const string Finish = $"printf '\\n{Marker}%s\\n' $?\n";

    /// <summary>Includes the time in which the user answers the prompts of ssh.</summary>
    private static readonly TimeSpan LoginTimeout = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan CommandTimeout = TimeSpan.FromMinutes(4);
    private static readonly TimeSpan TransferTimeout = TimeSpan.FromMinutes(30);

    private readonly SemaphoreSlim _mutex = new(1);
    private readonly StringBuilder _output = new();
    private readonly StringBuilder _line = new();
    private readonly Decoder _decoder = Encoding.UTF8.GetDecoder();
    private readonly byte[] _bytes = new byte[16 * 1024];
    private readonly char[] _chars = new char[(16 * 1024) + 4];
    private ReadOnlyMemory<char> _unread; // the part of _chars that is not yet in a line
    private bool _isBroken;
    private bool _isReplaced;

    /// <summary>Completes when ssh has logged in.</summary>
    public Task OpenAsync(CancellationToken ct) => ExchangeAsync("connect", Finish, LoginTimeout, ct);

    /// <param name="password">takes the number of refused attempts; called only when sudo prompts</param>
    public async Task LoginAsync(Func<int, string> password, CancellationToken ct)
    {
        var reply = await ExchangeAsync("become root", Login, CommandTimeout, ct);
        for (var failures = 0; reply == "password" && failures < MaxPasswordAttempts; failures++)
            reply = await ExchangeAsync("become root", $"{password(failures)}\n", CommandTimeout, ct);
        if (reply != "root")
            throw new CliException(
                ExitCode.Failed, reply == "password" ? "sudo refused the password" : "the account is not root, and "
                    + "sudo is not installed", null, "Connect as root, or as an account that may use sudo.");
    }

    /// <summary>Runs text in the session's shell and not in a subshell, so that its definitions persist.</summary>
    /// <returns>whether its last command succeeded</returns>
    public async Task<bool> DefineAsync(string text, CancellationToken ct)
    {
        using var permit = await _mutex.AcquireAsync(ct);
        return await ExchangeAsync("prepare the shell", $"{{ {text}\n}} </dev/null; {Finish}", CommandTimeout, ct)
            == "0";
    }

    /// <param name="action">printed after "cannot" in errors</param>
    /// <param name="words">a function of the host script and its arguments</param>
    /// <returns>standard output and standard error</returns>
    public async Task<string> RunAsync(string action, string[] words, CancellationToken ct, TimeSpan? timeout = null)
    {
        using var permit = await _mutex.AcquireAsync(ct);
        var command = $"(set -e; {Quote(words)}) </dev/null; {Finish}";
        return Result(action, await ExchangeAsync(action, command, timeout ?? CommandTimeout, ct));
    }

    /// <summary>A failure ends the shell, which would otherwise run the rest of the data as commands.</summary>
    public async Task SendAsync(string action, string[] words, ReadOnlyMemory<byte> input, CancellationToken ct)
    {
        using var permit = await _mutex.AcquireAsync(ct);
        var command = $"echo '{Marker}ready'; (set -e; {Quote(words)}); [ $? = 0 ] || exit 1; {Finish}";
        await ExchangeAsync(action, command, CommandTimeout, ct);
        Result(action, await ExchangeAsync(action, input, TransferTimeout, ct));
    }

    /// <summary>Replaces the shell with a program that prints nothing before it has read some input.</summary>
    /// <returns>the program's input and output, which the caller disposes</returns>
    public async Task<Stream> ExecAsync(string[] words, CancellationToken ct)
    {
        // Some distributions omit /usr/local/bin from the PATH of sudo.
        var command = $"PATH=$PATH:/usr/local/bin; echo '{Marker}ready'; exec {Quote(words)}\n";
        await ExchangeAsync($"run {words[0]}", command, CommandTimeout, ct);
        _isReplaced = true;
        return connection;
    }

    public static string Quote(params string[] words) =>
        string.Join(' ', words.Select(word => $"'{word.Replace("'", @"'\''", StringComparison.Ordinal)}'"));

    /// <summary>The last lines of a host's output, without characters that would control the terminal.</summary>
    public static string Excerpt(string text) => string.Join('\n', text.Split('\n')
        .Select(line => string.Concat(line.Where(c => !char.IsControl(c)).Take(500)).TrimEnd())
        .Where(line => line.Length > 0).TakeLast(LinesInError));

    public void Dispose()
    {
        if (!_isReplaced)
            connection.Dispose();
        _mutex.Dispose();
    }

    private string Result(string action, string status) => status == "0"
        ? _output.ToString()
        : throw new CliException(
            ExitCode.Failed, $"cannot {action}",
            Excerpt(_output.ToString()) is { Length: > 0 } text ? text : $"exit code {Excerpt(status)}");

    private Task<string> ExchangeAsync(string action, string text, TimeSpan timeout, CancellationToken ct) =>
        ExchangeAsync(action, Encoding.UTF8.GetBytes(text), timeout, ct);

    /// <returns>the rest of the next marker line</returns>
    private async Task<string> ExchangeAsync(
        string action, ReadOnlyMemory<byte> input, TimeSpan timeout, CancellationToken ct)
    {
        if (_isBroken)
            throw new CliException(ExitCode.Unreachable, $"cannot {action}: the ssh connection was lost");
        using var deadline = new Deadline(timeout, clock, ct);
        _isBroken = true; // until the marker has arrived
        _output.Clear();
        try
        {
            await WriteAsync(input, deadline.Token);
            var reply = await ReadToMarkerAsync(deadline.Token);
            _isBroken = false;
            return reply;
        }
        catch (IOException e)
        {
            throw new CliException(ExitCode.Unreachable, $"cannot {action}", Excerpt($"{_output}{_line}\n{e.Message}"));
        }
        catch (OperationCanceledException) when (!ct.IsCancellationRequested)
        {
            throw new CliException(
                ExitCode.NotConverged, $"cannot {action} within {timeout.TotalMinutes:0} minutes",
                Excerpt($"{_output}{_line}"));
        }
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> input, CancellationToken ct)
    {
        try
        {
            await connection.WriteAsync(input, ct);
            await connection.FlushAsync(ct);
        }
        catch (IOException)
        {
            // The following read fails too, and its output shows why the shell ended.
        }
    }

    private async Task<string> ReadToMarkerAsync(CancellationToken ct)
    {
        while (_output.Length + _line.Length < MaxOutput)
        {
            if (_unread.IsEmpty)
            {
                var length = await connection.ReadAsync(_bytes, ct);
                if (length == 0)
                    throw new IOException("the connection was closed");
                _unread = _chars.AsMemory(0, _decoder.GetChars(_bytes, 0, length, _chars, 0));
            }
            var end = _unread.Span.IndexOf('\n');
            _line.Append(end < 0 ? _unread : _unread[..end]);
            _unread = end < 0 ? default : _unread[(end + 1)..];
            if (end < 0)
                continue;
            var line = _line.ToString();
            _line.Clear();
            if (line.StartsWith(Marker, StringComparison.Ordinal))
                return line[Marker.Length..].Trim();
            _output.Append(line).Append('\n');
        }
        _output.Clear();
        _line.Clear();
        throw new IOException($"the output is larger than {MaxOutput >> 20} MiB");
    }
}
