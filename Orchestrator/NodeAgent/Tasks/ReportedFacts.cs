namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Collects the <see cref="ContainerFacts"/> for a task's status. Pure.</summary>
internal static class ReportedFacts
{
    /// <summary>A container's first facts stay, because only they have its shared paths.</summary>
    public static ImmutableArray<ContainerFacts> Of(TaskRecord task, InspectResult observed)
    {
        var (known, template) = (task.Status.Facts, task.Assignment.Template);
        if ((observed as InspectResult.Present)?.Container.Facts is { } main)
            Add(main, template.Container);
        foreach (var container in observed.PodContainers ?? [])
            if (container.Facts is { } facts
                && template.PodContainer(facts.Name) is { Kind: PodContainerKind.Sidecar } sidecar)
                Add(facts, sidecar.Container);
        return known;

        void Add(ContainerFacts facts, ContainerSpec spec)
        {
            if (known.All(other => other.Name != facts.Name))
                known = known.Add(WithoutSecrets(facts, spec));
        }
    }

    /// <summary>A status is saved on the node's disk, and a stated command may refer to variables from secrets.
    /// </summary>
    private static ContainerFacts WithoutSecrets(ContainerFacts facts, ContainerSpec spec) =>
        !spec.HasFileVariables() ? facts : facts with
        {
            Entrypoint = spec.Command.IsEmpty ? facts.Entrypoint : [], Command = spec.Args.IsEmpty ? facts.Command : [],
        };
}
