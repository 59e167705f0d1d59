namespace Orchestrator.Tests.Integration.Operations.Generated;

/// <summary>
/// An operation on objects of its own, as shell lines that must all succeed: each command is followed by an observation.
/// <c>$N</c> is a unique name, and <c>$ONE</c> a number from 1 to 3.
/// </summary>
internal static class ShellOperation
{
    public static Operation Lines(string name, string lines) => new(name, Subject.OwnObjects, 1, async step =>
    {
        var (lab, unique) = (step.Hosts.Lab, $"n{step.World.NextNumber()}");
        await File.WriteAllTextAsync($"{step.Hosts.Folder}/{unique}.sh", $$"""
            N={{unique}} ONE={{step.Random.Next(1, 4)}} CLIENT=http://192.0.2.10:8000 APP="image: '{{Project.Image}}'"
            API=tcp://{{lab.Address(Hosts.First)}}:2376 ENGINE=unix://{{lab.Socket(Hosts.Builder)}}
            manifest() {
              echo "{apiVersion: apps/v1, kind: Deployment, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1} },
                template: {metadata: {labels: {app: $1} }, spec: {containers:
                  [{name: app, image: '{{Project.Image}}', command: [app, web], env: [{name: VERSION, value: '$2'}]}]} } } }"
            }
            deploy() { echo "$1" | swarmnet stack deploy -q --prune --timeout "${2:-100s}" -c - $N; }
            visit() { curl -fsk -m 10 --noproxy '*' --connect-to ::{{lab.Address(Hosts.First)}}: "https://$N.test/$1"; }
            """);
        if (lines.Contains("deploy \"", StringComparison.Ordinal)) // the stack may be broken on purpose
            step.CleanUp($"swarmnet stack ls >{unique} && if grep -qw {unique} {unique}; then swarmnet stack rm {unique}; fi");
        foreach (var line in Site.Lines(lines))
            if (!await step.RunAsync($". ./{unique}.sh; {line}"))
                return;
    });
}
