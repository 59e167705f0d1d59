using System.ComponentModel;
using System.Diagnostics;
using System.Text;

namespace Orchestrator.Core.Primitives.Linux;

/// <summary>
/// A child process that owns its pipes, because <see cref="Process"/> leaves used pipes to the garbage collector.
/// Disposal closes them, but does not kill the child. A stream that is not redirected is empty.
/// </summary>
public sealed class ChildProcess : IDisposable
{
    public const string DefaultPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

    private readonly Process _process;

    private ChildProcess(ProcessStartInfo start)
    {
        // .NET would search the working directory before PATH, and so run the file ./git of a project.
        if (!start.FileName.Contains('/'))
            start.FileName = ProgramPath.Find(
                start.FileName, Environment.GetEnvironmentVariable("PATH") ?? DefaultPath, directory: ".")
                ?? throw new Win32Exception(Errno.ENOENT);
        _process = Process.Start(start)!;
        Input = start.RedirectStandardInput ? _process.StandardInput.BaseStream : Stream.Null;
        Output = start.RedirectStandardOutput ? _process.StandardOutput : StreamReader.Null;
        Errors = start.RedirectStandardError ? _process.StandardError : StreamReader.Null;
    }

    public Stream Input { get; }

    public StreamReader Output { get; }

    public StreamReader Errors { get; }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    /// <summary>The child inherits the namespaces of the calling thread.</summary>
    /// <exception cref="Win32Exception">the process cannot be started</exception>
    public static ChildProcess Start(ProcessStartInfo start) => new(start);

    public static ProcessStartInfo Piped(string program, IEnumerable<string> arguments, bool inheritsErrors = false) =>
        new(program, arguments)
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = !inheritsErrors,
        };

    /// <summary>Redirects the standard streams of a helper process of swarmnet, and replaces its environment.</summary>
    /// <param name="runtime">the value of <c>DOTNET_ROOT</c>, which a build that is not self-contained needs</param>
    public static ProcessStartInfo Helper(
        string program, IEnumerable<string> arguments, IEnumerable<(string, string)> variables, string? runtime)
    {
        var start = Piped(program, arguments);
        start.WorkingDirectory = "/";
        start.Environment.Clear();
        start.Environment["PATH"] = DefaultPath;
        if (!string.IsNullOrEmpty(runtime))
            start.Environment["DOTNET_ROOT"] = runtime;
        foreach (var (name, value) in variables)
            start.Environment[name] = value;
        return start;
    }

    /// <summary>Writes and closes stdin, then awaits the exit. Errors and cancellation kill the process tree.</summary>
    /// <param name="read">consumes all redirected output</param>
    public async Task<int> RunAsync(string input, Func<CancellationToken, Task> read, CancellationToken ct)
    {
        var writing = WriteAsync(input, ct);
        try
        {
            await read(ct);
            await writing;
            await WaitForExitAsync(ct);
            return ExitCode;
        }
        catch
        {
            KillTree();
            throw;
        }
    }

    /// <returns>the exit code; null if the child exceeded the limit and was killed</returns>
    public async Task<int?> RunAsync(
        string input, Func<CancellationToken, Task> read, TimeSpan limit, TimeProvider time, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(limit, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        try
        {
            return await RunAsync(input, read, linked.Token);
        }
        catch (OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            return null;
        }
    }

    /// <returns>null if the child exceeded the limit and was killed</returns>
    public async Task<ProgramOutcome?> CaptureAsync(
        string input, TimeSpan limit, TimeProvider time, CancellationToken ct)
    {
        string[] texts = [];
        return await RunAsync(input, ReadAsync, limit, time, ct) is { } code ? new(code, texts[0], texts[1]) : null;

        async Task ReadAsync(CancellationToken token) =>
            texts = await Task.WhenAll(Output.ReadToEndAsync(token), Errors.ReadToEndAsync(token));
    }

    /// <summary>Reads stderr until the child closes it, but at most 4096 characters.</summary>
    public async Task<string> ReadErrorsAsync(CancellationToken ct)
    {
        var text = new char[4096];
        return new string(text, 0, await Errors.ReadBlockAsync(text, ct)).Trim();
    }

    public Task WaitForExitAsync(CancellationToken ct) => _process.WaitForExitAsync(ct);

    /// <summary>Does not kill the child's descendants.</summary>
    public void Kill() => _process.Kill();

    public void Dispose()
    {
        Input.Dispose();
        Output.Dispose();
        Errors.Dispose();
        _process.Dispose();
    }

    private async Task WriteAsync(string input, CancellationToken ct)
    {
        try
        {
            await Input.WriteAsync(Encoding.UTF8.GetBytes(input), ct);
            Input.Close();
        }
        catch (IOException)
        {
            // The child stopped reading. Its exit code and output give the reason.
        }
    }

    private void KillTree()
    {
        try
        {
            _process.Kill(entireProcessTree: true);
        }
        catch (AggregateException)
        {
            // A descendant belongs to another user.
        }
    }
}
