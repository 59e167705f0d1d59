using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

internal sealed record SecurityFlag() : ListFlag(
    "security-opt",
    "Security option: no-new-privileges, seccomp=unconfined|FILE, apparmor=unconfined|NAME, label=type:TYPE")
{
    protected override void Add(Invocation cli, string flag, ServiceSpecDto spec) =>
        Edit(cli, flag, spec, (options, text) => cli.Read(flag, text, _ => With(options, text, cli)));

    protected override void Remove(Invocation cli, string flag, ServiceSpecDto spec) => Edit(cli, flag, spec,
        (options, text) => WarnIfMissing(cli, flag, options.Remove(text) ? [] : [text]));

    private static SecurityOptions With(SecurityOptions options, string text, Invocation cli) =>
        options.Add(text, path => ReadText(cli, path))
            ? options
            : throw new FormatException($"expected {SecurityOptions.Syntax}");

    private static void Edit(Invocation cli, string flag, ServiceSpecDto spec, Action<SecurityOptions, string> edit)
    {
        if (cli.List(flag).Count == 0)
            return;
        var profile = ServiceOptions.AppArmorProfile.Read(spec.Labels);
        var options = new SecurityOptions(spec.Container().Privileges, profile);
        foreach (var text in cli.List(flag))
            edit(options, text);
        spec.Container().Privileges = options.Privileges;
        if (options.AppArmorProfile != profile)
            spec.Labels = OptionFlags.With(spec.Labels, ServiceOptions.AppArmorProfile, options.AppArmorProfile);
    }

    private static string ReadText(Invocation cli, string path) => FileErrors.OrThrow(
        () => TextFile.Decode(cli.Context.ReadFile(path)),
        e => new FormatException($"cannot read the seccomp profile: {e.Message}", e));
}
