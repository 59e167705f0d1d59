namespace Orchestrator.Tests.Integration.Operations;

/// <summary>The commands and faults of a run, in a file that can be followed while it runs.</summary>
internal sealed class Transcript
{
    private readonly Lock _lock = new();

    public Transcript(string name)
    {
        Folder = Directory.CreateDirectory($"{Programs.RepositoryRoot}/artifacts/test-results/{name}").FullName;
        File.WriteAllText(Commands, "");
    }

    /// <summary>Also receives the logs of the run.</summary>
    public string Folder { get; }

    private string Commands => $"{Folder}/commands.txt";

    public void Add(string text)
    {
        var indented = text.TrimEnd().Replace("\n", "\n             ");
        lock (_lock)
            File.AppendAllText(Commands, $"{TimeProvider.System.GetUtcNow():HH:mm:ss.f} {indented}\n");
    }

    public string Read() => File.ReadAllText(Commands);
}
