package xcron.spring;

import java.util.concurrent.CompletableFuture;
import javax.sql.DataSource;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.BeanNameAware;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.support.BeanDefinitionBuilder;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.BeanDefinitionRegistryPostProcessor;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationContextAware;
import org.springframework.util.ClassUtils;
import xcron.client.FakeXCronClient;
import xcron.client.XCronCallbacks;
import xcron.client.XCronClient;
import xcron.client.XCronDeclaration;
import xcron.client.XCronOptions;
import xcron.client.XCronOutbox;
import xcron.client.XCronTaskSet;

/**
 * Adds the beans that the application lacks, after all its configuration classes were read. Each comes from the method
 * with its name. Most are lazy: an application without jobs needs no secret, and a failed start must declare nothing.
 */
final class Beans implements BeanDefinitionRegistryPostProcessor, ApplicationContextAware, BeanNameAware {
    static final String ENDPOINT = "xcronEndpoint";

    private final CompletableFuture<Void> listening = new CompletableFuture<>();
    private String ownName;
    private ApplicationContext context;
    private ConfigurableListableBeanFactory beans;
    private Settings settings;
    private boolean optionsFromProperties;

    @Override
    public void setBeanName(String name) {
        ownName = name;
    }

    @Override
    public void setApplicationContext(ApplicationContext given) {
        context = given;
    }

    @Override
    public void postProcessBeanDefinitionRegistry(BeanDefinitionRegistry registry) {
        beans = (ConfigurableListableBeanFactory) registry;
        settings = new Settings(beans, context.getEnvironment());

        // If a parent context has the jobs, it has the rest too.
        if (!addIfMissing(registry, XCronJobs.class, "xcronJobs")) {
            return;
        }
        if (settings.isOn("xcron.outbox", false) && !addIfMissing(registry, XCronOutbox.class, "xcronOutbox")) {
            addIfMissing(registry, MainOutbox.class, "xcronMainOutbox");
        }
        if (!settings.isEnabled()) {
            addReceiver(registry, "xcronLocalCalls");
            return;
        }
        optionsFromProperties = addIfMissing(registry, XCronOptions.class, "xcronOptions");
        addIfMissing(registry, XCronClient.class, "xcronClient");
        addIfMissing(registry, XCronCallbacks.class, "xcronCallbacks");
        addIfMissing(registry, XCronDeclaration.class, "xcronDeclaration");

        addReceiver(registry, Worker.BEAN);
        if (settings.isOn("management.health.xcron.enabled", true)) {
            Health.indicator(beans)
                .ifPresent(indicator -> beans.registerSingleton("xcronHealthIndicator", indicator));
        }
    }

    @Override
    public void postProcessBeanFactory(ConfigurableListableBeanFactory factory) {
        // Before Spring 6.1, this method has no default.
    }

    XCronJobs xcronJobs() {
        return new XCronJobs(beans, settings);
    }

    XCronOptions xcronOptions() {
        XCronOptions.Builder options = settings.options();
        ApplicationMapper.find(beans).ifPresent(options::objectMapper);
        return options.build();
    }

    XCronClient xcronClient() {
        return XCronClient.create(beans.getBean(XCronOptions.class));
    }

    XCronCallbacks xcronCallbacks() {
        XCronOptions options = beans.getBean(XCronOptions.class);
        if (optionsFromProperties) {
            settings.checkCallbacks();
        }
        return new XCronCallbacks(options);
    }

    XCronDeclaration xcronDeclaration() {
        XCronClient client = beans.getBean(XCronClient.class);
        XCronTaskSet set = beans.getBean(XCronJobs.class).taskSet().build();
        return client instanceof FakeXCronClient
            ? XCronDeclaration.start(client, set)
            : XCronDeclaration.start(client, set, listening);
    }

    Worker xcronWorker() {
        return new Worker(context, beans, settings, beans.getBean(XCronJobs.class), listening);
    }

    /** While xcron is switched off, rows are still written, and another instance can send them. */
    XCronOutbox xcronOutbox() {
        String application = settings.findSetName().orElse("").replaceAll("[^A-Za-z0-9._:/-]", "-");
        if (settings.isEnabled()) {
            return new XCronOutbox(beans.getBean(XCronOptions.class), beans.getBean(DataSource.class), application);
        }
        XCronOptions.Builder unused = XCronOptions.servers("http://xcron.invalid");
        settings.find("xcron.callback-url").ifPresent(unused::callbackUrl);
        ApplicationMapper.find(beans).ifPresent(unused::objectMapper);
        return new XCronOutbox(unused.build(), beans.getBean(DataSource.class), application);
    }

    MainOutbox xcronMainOutbox() {
        return new MainOutbox(beans, this::xcronOutbox);
    }

    LocalCalls xcronLocalCalls() {
        return new LocalCalls(beans, settings);
    }

    private void addReceiver(BeanDefinitionRegistry registry, String name) {
        // Saying "not lazy" keeps Spring Boot's lazy initialization away.
        registry.registerBeanDefinition(name, fromMethod(name).setLazyInit(false).getBeanDefinition());
        if (ClassUtils.isPresent("org.springframework.web.servlet.DispatcherServlet", beans.getBeanClassLoader())) {
            registry.registerBeanDefinition(ENDPOINT, BeanDefinitionBuilder.genericBeanDefinition(Endpoint.class)
                .setFactoryMethod("mappingFor").addConstructorArgReference(name).getBeanDefinition());
        }
    }

    private boolean addIfMissing(BeanDefinitionRegistry registry, Class<?> type, String name) {
        boolean missing = BeanFactoryUtils.beanNamesForTypeIncludingAncestors(beans, type, true, false).length == 0;
        if (missing) {
            registry.registerBeanDefinition(name, fromMethod(name).setLazyInit(true).getBeanDefinition());
        }
        return missing;
    }

    private BeanDefinitionBuilder fromMethod(String name) {
        return BeanDefinitionBuilder.genericBeanDefinition().setFactoryMethodOnBean(name, ownName);
    }
}
