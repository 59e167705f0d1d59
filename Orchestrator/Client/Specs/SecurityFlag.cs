using Orchestrator.Client.Stacks;
using Orchestrator.Core.Options;

namespace Orchestrator.Client.Specs;

internal sealed record SecurityFlag() : ListFlag(
    "security-opt",
    "Security option: no-new-privileges, seccomp=unconfined|FILE, apparmor=unconfined|NAME, label=type:TYPE")
{
    protected override void Add(Invocation run, string flag, ServiceSpecDto spec) => Edit(run, flag, spec,
        (options, text) => run.Read(flag, text, option => options.Add(option, path => ReadText(run, path))
            ? option
            : throw new FormatException($"expected {SecurityOptions.Syntax}")));

    protected override void Remove(Invocation run, string flag, ServiceSpecDto spec) => Edit(run, flag, spec,
        (options, text) => WarnIfMissing(run, flag, options.Remove(text) ? [] : [text]));

    private static void Edit(Invocation run, string flag, ServiceSpecDto spec, Action<SecurityOptions, string> edit)
    {
        if (run.List(flag).Count == 0)
            return;
        var profile = ServiceOptions.AppArmorProfile.Read(spec.Labels);
        var options = new SecurityOptions(spec.Container().Privileges, profile);
        foreach (var text in run.List(flag))
            edit(options, text);
        spec.Container().Privileges = options.Privileges;
        if (options.AppArmorProfile != profile)
            spec.Labels = OptionFlags.With(spec.Labels, ServiceOptions.AppArmorProfile, options.AppArmorProfile);
    }

    private static string ReadText(Invocation run, string path)
    {
        try
        {
            return TextFile.Decode(run.Context.ReadFile(path));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FormatException($"cannot read the seccomp profile: {e.Message}", e);
        }
    }
}
