using System.Collections.Concurrent;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Contexts;

/// <summary>Runs one command in several contexts, in order. A failure in one does not stop the others.</summary>
internal static class MultiContextRun
{
    private const int MaxInputBytes = 64 << 20;

    /// <summary>Excludes commands that are interactive, stream indefinitely or write a file.</summary>
    public static bool Supports(string path) => path.Split(' ') switch
    {
        [_, "logs" or "prune"] or ["stack", "config"] => false,
        [_, "ls" or "ps" or "inspect"] or ["image", "push"] => true,
        ["service" or "stack" or "secret" or "config" or "network" or "namespace" or "role" or "service-account"
            or "identity-provider", _] => true,
        ["info" or "version" or "whoami" or "can-i" or "explain" or "doctor" or "audit"] => true,
        _ => false,
    };

    /// <returns>the exit code of the first failure</returns>
    public static async Task<int> RunAsync(
        string[] names, GlobalOptions options, CliContext context, Func<GlobalOptions, CliContext, Task<int>> run)
    {
        if (options.Host is not null)
            throw CliException.Usage("--host cannot be used with several contexts");
        if (names.Distinct(StringComparer.Ordinal).Count() < names.Length)
            throw CliException.Usage($"a context is named twice: {string.Join(',', names)}");
        foreach (var name in names.Where(name => name != ContextStore.Default))
            ContextStore.Of(context).Read(name); // a misspelt name must not leave a deployment half done
        var input = new Lazy<byte[]>(() => ReadInput(context));
        // A path may name a pipe, which is empty when it is read again.
        var files = new ConcurrentDictionary<string, byte[]>(StringComparer.Ordinal);
        var output = new MergedOutput(context.Out);
        List<int> codes = [];
        foreach (var name in names.TakeWhile(_ => !codes.Contains(ExitCode.Interrupted)))
        {
            using var data = new CollectedOutput();
            using var error = new PrefixedWriter(context.Error, $"{name}: ");
            try
            {
                codes.Add(await run(options with { Context = name, IsMultiContext = true }, context with
                {
                    Out = data, Error = error, OutIsTerminal = false, ErrorIsTerminal = false,
                    OpenInput = () => new MemoryStream(input.Value, writable: false),
                    ReadFile = path => files.GetOrAdd(path, context.ReadFile),
                }));
            }
            catch (CliException e)
            {
                e.WriteTo(error);
                codes.Add(e.ExitCode);
            }
            catch (OperationCanceledException)
            {
                codes.Add(ExitCode.Interrupted);
            }
            output.Add(name, data);
        }
        output.Finish();
        if (!output.IsListing || codes.Exists(code => code != ExitCode.Ok))
            foreach (var (index, name) in names.Index())
                await context.Error.WriteLineAsync(
                    $"{name}: {(index < codes.Count ? Result(codes[index]) : "skipped")}");
        return codes.Where(code => code != ExitCode.Ok).OrderBy(code => code == ExitCode.Changes).FirstOrDefault();
    }

    private static string Result(int code) => code switch
    {
        ExitCode.Ok => "ok",
        ExitCode.Changes => "has changes",
        ExitCode.Interrupted => "interrupted",
        _ => $"failed with exit code {code}",
    };

    private static byte[] ReadInput(CliContext context)
    {
        using var input = context.OpenInput();
        using var bytes = new MemoryStream();
        var buffer = new byte[64 * 1024];
        int count;
        while ((count = input.Read(buffer)) > 0)
        {
            bytes.Write(buffer, 0, count);
            if (bytes.Length > MaxInputBytes)
                throw CliException.Usage(
                    $"with several contexts, standard input is limited to {MaxInputBytes >> 20} MiB: use a file");
        }
        return bytes.ToArray();
    }

    private sealed class PrefixedWriter(TextWriter target, string prefix) : TextWriter
    {
        private readonly System.Text.StringBuilder _line = new();

        public override System.Text.Encoding Encoding => target.Encoding;

        public override void Write(char value)
        {
            lock (_line)
            {
                if (value != '\n')
                {
                    _line.Append(value);
                    return;
                }
                target.WriteLine(prefix + _line);
                _line.Clear();
            }
        }

        protected override void Dispose(bool disposing)
        {
            if (_line.Length > 0)
                Write('\n');
            base.Dispose(disposing);
        }
    }
}
