using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;

namespace Orchestrator.Tests.Integration.Harness;

/// <summary>A running program whose input stays open, and whose output a test waits for.</summary>
internal sealed class Conversation : IDisposable
{
    private readonly Process _process;
    private readonly StringBuilder _unmatched = new();

    /// <param name="start">its standard error is merged into its output</param>
    public Conversation(ProcessStartInfo start)
    {
        start.RedirectStandardInput = start.RedirectStandardOutput = true;
        foreach (var word in new[] { start.FileName, "exec \"$0\" \"$@\" 2>&1", "-c" })
            start.ArgumentList.Insert(0, word);
        start.FileName = "/bin/sh";
        _process = Process.Start(start)!;
    }

    public int Pid => _process.Id;

    public Task TypeAsync(string text) => _process.StandardInput.WriteAsync(text);

    /// <summary>Consumes the output up to a match.</summary>
    /// <returns>the match's first group</returns>
    public async Task<string> ExpectAsync(string pattern)
    {
        var buffer = new char[4096];
        Match match;
        while (!(match = Regex.Match(_unmatched.ToString(), pattern)).Success)
        {
            var reading = _process.StandardOutput.ReadAsync(buffer, 0, buffer.Length);
            await ((Task)reading.WaitAsync(Eventually.Patience)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Assert.That(reading.IsCompleted && await reading > 0, $"no {pattern} in the output: {_unmatched}");
            _unmatched.Append(buffer, 0, await reading);
        }
        _unmatched.Remove(0, match.Index + match.Length);
        return match.Groups[1].Value;
    }

    public async Task<int> ExitCodeAsync()
    {
        await _process.WaitForExitAsync().WaitAsync(Eventually.Patience);
        return _process.ExitCode;
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }
}
