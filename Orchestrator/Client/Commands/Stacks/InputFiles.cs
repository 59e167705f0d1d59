using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The files that a command names. Each is read once, because a path may name a pipe.</summary>
/// <param name="named">as typed</param>
internal sealed class InputFiles(CliContext context, IReadOnlyList<string> named)
{
    public const string StandardInput = "-";

    private readonly Dictionary<string, byte[]?> _read = new(StringComparer.Ordinal);

    public CliContext Context => context;

    public IReadOnlyList<string> Named => named;

    public string FullPath(string path) => Path.GetFullPath(path, context.Folder);

    public bool IsStandardInput(string path) => named.Contains(StandardInput) && path == FullPath(StandardInput);

    /// <inheritdoc cref="ComposeInput.ReadFile"/>
    public byte[]? Read(string path)
    {
        if (!_read.TryGetValue(path, out var content))
            _read[path] = content = IsStandardInput(path) ? ReadInput() : ReadFile(path);
        return content;
    }

    public ComposeInput ToInput(string stack, IEnumerable<string> files) => new()
    {
        Name = stack,
        Files = [.. files],
        Folder = context.Folder,
        Home = context.Variable("HOME") ?? (context.HasUploadedProject ? Path.Join(context.Folder, "~") : "/"),
        Variable = context.Variable,
        ReadFile = Read,
        Stat = path => context.Stat(path, true),
    };

    private byte[]? ReadFile(string path)
    {
        try
        {
            return context.ReadFile(path);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    private byte[] ReadInput()
    {
        using var input = context.OpenInput();
        using var content = new MemoryStream();
        input.CopyTo(content);
        return content.ToArray();
    }
}
