using System.CommandLine;

namespace Orchestrator.Client.Commands.Machines;

/// <summary>The executables that a command installs. Its flags are checked before any host is contacted.</summary>
internal sealed class BinarySource
{
    private readonly IReadOnlyList<MachineBinary> _files = [];
    private readonly MachineRelease? _release;

    public BinarySource(Invocation cli)
    {
        if (cli.Text(MachineRelease.FlagName) is not { } location)
            _files = MachineBinary.Load(cli);
        else if (cli.Has(MachineBinary.FlagName))
            throw CliException.Usage($"{MachineRelease.FlagName} cannot be combined with {MachineBinary.FlagName}");
        else
            _release = new MachineRelease(cli, location);
    }

    public static Option[] Flags() =>
    [
        Flag.Text(MachineRelease.FlagName, "URL or folder of the release to install (default: this program)", "url"),
        Flag.List(
            MachineBinary.FlagName, "Executable to install, one for each architecture (default: this program)", "file"),
    ];

    /// <param name="group">must be connected; only the archives for its hosts' architectures are downloaded</param>
    public async Task<IReadOnlyList<MachineBinary>> LoadAsync(MachineGroup group, CancellationToken ct) =>
        _release is null ? _files : await _release.LoadAsync(group.Working.Select(host => host.Facts.Architecture), ct);
}
