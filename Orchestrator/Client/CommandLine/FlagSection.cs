using System.CommandLine;

namespace Orchestrator.Client.CommandLine;

/// <summary>Help prints the sections in this order.</summary>
internal enum FlagSection
{
    None,
    General,
    Image,
    Container,
    Placement,
    Resources,
    Networking,
    Http,
    Storage,
    Health,
    Restart,
    Update,
    Jobs,
    Listeners,
    Node,
    Raft,
    Logging,
    Output,
}

internal static class FlagSections
{
    /// <summary>Creates an option that can store a section, which System.CommandLine's options cannot.</summary>
    public static Option<T> CreateOption<T>(string name, string? alias, string description, string? value) =>
        new SectionedOption<T>(name, alias is null ? [] : [alias]) { Description = description, HelpName = value };

    /// <param name="option">must come from <see cref="Flag"/></param>
    public static T In<T>(this T option, FlagSection section) where T : Option
    {
        ((ISectioned)option).Section = section;
        return option;
    }

    public static IEnumerable<Option> In(this IEnumerable<Option> options, FlagSection section) =>
        options.Select(option => option.In(section));

    public static FlagSection Of(Option option) => (option as ISectioned)?.Section ?? FlagSection.None;

    public static string Title(this FlagSection section) => section switch
    {
        FlagSection.None => "Options",
        FlagSection.Resources => "Resource options",
        FlagSection.Health => "Health check and probe options",
        FlagSection.Update => "Update and rollback options",
        FlagSection.Http => "Domain and HTTP options",
        FlagSection.Jobs => "Job options",
        FlagSection.Listeners => "Listener options",
        _ => $"{section} options",
    };

    private interface ISectioned
    {
        FlagSection Section { get; set; }
    }

    private sealed class SectionedOption<T>(string name, string[] aliases) : Option<T>(name, aliases), ISectioned
    {
        public FlagSection Section { get; set; }
    }
}
