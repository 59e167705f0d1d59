namespace Orchestrator.Control.Jobs;

/// <summary>What the user asks <c>exec --new</c> to run. Pure.</summary>
/// <param name="Words">with <paramref name="UsesEntrypoint"/>, empty for the service's own command</param>
/// <param name="UsesEntrypoint">the words are the arguments of the entrypoint, as in <c>docker compose run</c></param>
public sealed record OneOffCommand(ImmutableArray<string> Words, bool UsesEntrypoint)
{
    /// <summary><c>NAME=value</c>, in addition to the service's variables.</summary>
    public ImmutableArray<string> Env { get; init; } = [];

    /// <summary>Empty for the service's.</summary>
    public string WorkingDir { get; init; } = "";

    /// <summary>Empty for the service's.</summary>
    public string User { get; init; } = "";

    /// <summary>Makes this command the main process of a copy of the service's container.</summary>
    public ContainerSpec ApplyTo(ContainerSpec copy, ServiceSpec source)
    {
        var (original, expands) = (source.Template.Container, ContainerOptions.ExpandsVariables.Of(source));
        ImmutableArray<string> words = [.. Words.Select(Literal)];
        // Values, unlike arguments, are also Go templates.
        var variables = Env.Select(entry => Literal(entry).Replace("{{", "{{\"{{\"}}", StringComparison.Ordinal));
        var names = Env.Select(NameOf).ToHashSet();
        return copy with
        {
            Command = UsesEntrypoint ? original.Command : words,
            Args = !UsesEntrypoint ? [] : words.IsEmpty ? original.Args : words,
            Env = [.. copy.Env.Where(entry => !names.Contains(NameOf(entry))), .. variables],
            Dir = WorkingDir.Length > 0 ? WorkingDir : copy.Dir,
            User = User.Length > 0 ? User : copy.User,
            Init = original.Init,
            StopGracePeriod = original.StopGracePeriod,
        };

        string Literal(string text) => expands ? text.Replace("$", "$$", StringComparison.Ordinal) : text;

        static string NameOf(string entry) => entry.Split('=', 2)[0];
    }
}
