using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

public static class IdentityOptions
{
    public static readonly ServiceOption<bool> Ordered = new("swarmnet.ordered", Switch, "false")
    {
        Flag = "--ordered",
        Help = "Start each replica after the previous one is ready; update from the highest slot down",
        ActiveWhen = isOn => isOn,
        ReplacesTasks = false,
        Conflict = spec => spec.Mode.Kind == ModeKind.Replicated
            ? null
            : "label swarmnet.ordered: requires mode replicated",
    };

    public static readonly ServiceOption<string> Subdomain = PodOptions.TemplateOption(
        "swarmnet.subdomain", "--subdomain", Text("name"),
        help: "Headless service name below which each task's host name is fully qualified",
        activeWhen: text => text.Length > 0, conflict: SubdomainProblem);

    public static ImmutableArray<ServiceOption> All { get; } = [Ordered, Subdomain];

    /// <summary>The domain part of a task's fully qualified name; empty without a subdomain.</summary>
    public static string DomainOf(Assignment task) => Subdomain.Read(task.ServiceLabels) is { Length: > 0 } name
        ? ClusterDomain.FullName(name, task.Namespace)
        : "";

    private static string? SubdomainProblem(ServiceSpec spec)
    {
        if (!IsLabel(Subdomain.Of(spec)))
            return "label swarmnet.subdomain: expected at most 63 letters, digits, - and _, such as db";
        return ServiceOptions.NetworkFrom.Of(spec) is [var owner]
            ? $"label swarmnet.subdomain: this service shares the host name of {owner.Service}: set it on that service"
            : null;
    }

    private static bool IsLabel(string text) => text.Length is > 0 and <= 63
        && char.IsAsciiLetterOrDigit(text[0]) && char.IsAsciiLetterOrDigit(text[^1])
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
}
